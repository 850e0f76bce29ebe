// SPDX-License-Identifier: Apache-2.0
// Indexes.java -- a peer of test_message_indexes.py. Maven Central lacks Confluent's serializer for Protobuf, so this program has
// its rule: a writer counts in Wire's parse of its own text, and a reader in that of the registry's.

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.RestService;

public class Indexes {
    static String read(RestService registry, String record) throws Exception {
        var bytes = ByteBuffer.wrap(HexFormat.of().parseHex(record));
        return "shop.Ledger." + Conformance.nestedMessages(registry.getId(bytes.getInt(1)).getSchemaString()).get(bytes.get(7) / 2);
    }

    static String write(RestService registry, String subject, String action, String message) throws Exception {
        boolean normalizes = action.equals("normalize");
        String text = Conformance.file("ledger_written.proto");
        int id = switch (action) {
            case "latest" -> registry.getLatestVersion(subject).getId();
            case "look-up" -> registry.lookUpSubjectVersion(text, "PROTOBUF", List.of(), subject, false).getId();
            default -> registry.registerSchema(text, "PROTOBUF", List.of(), subject, normalizes).getId();
        };
        int index = Conformance.nestedMessages(action.equals("latest") ? registry.getId(id).getSchemaString() : text).stream()
            .filter(name -> !normalizes || !name.endsWith("Entry")).map(name -> "shop.Ledger." + name).toList().indexOf(message);
        return "00%08x0400%02x0805".formatted(id, 2 * index);
    }

    public static void main(String[] arguments) throws Exception {
        var registry = new RestService(arguments[0]);
        for (String item : List.of(arguments).subList(3, arguments.length)) {
            System.out.println(arguments[2].equals("read") ? read(registry, item) : write(registry, arguments[1] + "-value", arguments[2], item));
        }
    }
}
