// SPDX-License-Identifier: Apache-2.0
// Conformance.java -- makes the REGISTRY_CHECKS of checks.py with Confluent's client and Flink's coder for Avro.
// The bundle has no serializer for Protobuf, so this program counts messages as that one does: in Wire's parse of the text.

import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.ProtoParser;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.RestService;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericData;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericDatumReader;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericDatumWriter;
import org.apache.flink.avro.shaded.org.apache.avro.io.DecoderFactory;
import org.apache.flink.avro.shaded.org.apache.avro.io.EncoderFactory;
import org.apache.flink.formats.avro.registry.confluent.ConfluentSchemaRegistryCoder;

public class Conformance extends Checks {
    static final AvroSchema FIRST = item("");
    static final AvroSchema SECOND = item(",{'name':'colour','type':'string','default':'red'}");
    static final AvroSchema INCOMPATIBLE = item(",{'name':'weight','type':'int'}");
    static final String BILL = "{\"total\":-1234567890123456789012.30,\"day\":\"2024-02-29\",\"at\":\"1969-12-31T23:59:59.999999Z\"}";
    static String bootstrap, toolPath, prefix;
    static String[] urls;

    static AvroSchema item(String fields) {
        return new AvroSchema(("{'type':'record','name':'Item','fields':[{'name':'id','type':'long'}" + fields + "]}").replace('\'', '"'));
    }

    /** Returns a client with empty caches. */
    static CachedSchemaRegistryClient client(int broker) {
        return new CachedSchemaRegistryClient(urls[broker], 100);
    }

    static String file(String name) throws Exception {
        return Files.readString(Path.of("../schemas", name));
    }

    static String tool(String... words) throws Exception {
        var command = new ArrayList<>(List.of(toolPath, "-b", bootstrap));
        command.addAll(List.of(words));
        Process process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        expectEqual(process.waitFor(), 0, "the status of " + command);
        return output.strip();
    }

    static String newTopic(String name) throws Exception {
        tool("topic", "create", prefix + name, "-p", "1");
        return prefix + name;
    }

    static void expectRefusal(int code, Check call) throws Exception {
        try {
            call.run();
            expect(false, "no refusal with " + code);
        } catch (RestClientException refusal) {
            expectEqual(refusal.getErrorCode(), code, "the error code");
        }
    }

    static GenericData.Record bill() throws Exception {
        var bill = new GenericData.Record(new AvroSchema(file("bill.avsc")).rawSchema());
        bill.put("total", ByteBuffer.wrap(new BigDecimal("-1234567890123456789012.30").unscaledValue().toByteArray()));
        bill.put("day", (int) LocalDate.of(2024, 2, 29).toEpochDay());
        bill.put("at", -1L);
        return bill;
    }

    static String write(String subject, GenericData.Record value) throws Exception {
        var bytes = new ByteArrayOutputStream();
        new ConfluentSchemaRegistryCoder(subject, client(0)).writeSchema(value.getSchema(), bytes);
        new GenericDatumWriter<>(value.getSchema()).write(value, EncoderFactory.get().directBinaryEncoder(bytes, null));
        return HexFormat.of().formatHex(bytes.toByteArray());
    }

    static Object read(String hex) throws Exception {
        var bytes = new ByteArrayInputStream(HexFormat.of().parseHex(hex));
        var schema = new ConfluentSchemaRegistryCoder(client(1)).readSchema(bytes);
        return new GenericDatumReader<>(schema).read(null, DecoderFactory.get().binaryDecoder(bytes, null));
    }

    static void avro() throws Exception {
        expectEqual(read(write(prefix + "bill", bill())), bill(), "the record");
        client(0).register(prefix + "customer", new AvroSchema(file("customer.avsc")));
        var order = new AvroSchema(file("order.avsc"), List.of(new SchemaReference("shop.Customer", prefix + "customer", 1)),
            Map.of("shop.Customer", file("customer.avsc")), null);
        int id = client(0).register(prefix + "order", order);
        expectEqual(client(1).getSchemaById(id).rawSchema(), order.rawSchema(), "the schema with its reference");
        expectEqual(client(1).getId(prefix + "order", new AvroSchema(order.rawSchema())), id, "the id of a record's own schema");
    }

    static List<String> nestedMessages(String text) {
        return ProtoParser.Companion.parse(Location.get(""), text).getTypes().get(0).getNestedTypes().stream()
            .map(type -> type.getName()).toList();
    }

    /** A writer counts in its own text, without map entries if it normalizes. A reader counts in the registry's text. */
    static void protobuf() throws Exception {
        String topic = newTopic("protobuf");
        for (String text : List.of(file("ledger_written.proto"), file("ledger.proto"))) {
            for (boolean normalizes : List.of(false, true)) {
                int id = new RestService(urls[0]).registerSchema(text, "PROTOBUF", List.of(), topic + "-value", normalizes).getId();
                var counted = nestedMessages(text).stream().filter(name -> !normalizes || !name.endsWith("Entry"))
                    .map(name -> name.endsWith("Entry") ? name + "_" : name).toList();
                expectEqual(nestedMessages(new RestService(urls[1]).getId(id).getSchemaString()), counted, "the reader's messages");
                tool("produce", topic, "--schema", "" + id, "--message", "Ledger.Paid", "-v", "{\"paid\":5}");
                expectEqual(tool("consume", topic, "--last", "1", "--encoding", "hex"),
                    "00%08x0400%02x0805".formatted(id, 2 * counted.indexOf("Paid")), "the tool's record");
                expectEqual(tool("consume", topic, "--last", "1", "--decode"), "{\"paid\":\"5\"}", "the decoded record");
            }
        }
    }

    static void consume() throws Exception {
        String topic = newTopic("consume");
        tool("produce", topic, "--encoding", "hex", "-v", write(topic + "-value", bill()));
        expectEqual(tool("consume", topic, "--readable", "-e"), BILL, topic);
    }

    static void produce() throws Exception {
        String topic = newTopic("produce");
        tool("schema", "register", topic + "-value", "../schemas/bill.avsc");
        tool("produce", topic, "--schema", topic + "-value", "-v", BILL);
        expectEqual(read(tool("consume", topic, "--encoding", "hex", "-e")), bill(), topic);
    }

    static void lookUp() throws Exception {
        String subject = prefix + "/look up";
        expectEqual(client(0).register(subject, FIRST), client(1).getId(subject, FIRST, true), "the id");
        expectRefusal(40403, () -> client(1).getId(subject, SECOND));
    }

    static void evolution() throws Exception {
        String subject = prefix + "evolution";
        expect(client(0).testCompatibility(subject, FIRST), "a first schema is incompatible");
        client(0).register(subject, FIRST);
        expect(!client(1).testCompatibility(subject, INCOMPATIBLE), "a new field needs no default");
        expectRefusal(409, () -> client(0).register(subject, INCOMPATIBLE));
        expectEqual(client(0).register(subject, SECOND), client(1).getLatestSchemaMetadata(subject).getId(), "the latest id");
    }

    static String withTwoVersions(String name) throws Exception {
        client(0).register(prefix + name, FIRST);
        client(0).register(prefix + name, SECOND);
        return prefix + name;
    }

    static void listing() throws Exception {
        String subject = withTwoVersions("listing");
        expectEqual(client(1).getAllSubjectsByPrefix(subject), List.of(subject), "subjects");
        expectEqual(client(1).getAllVersions(subject), List.of(1, 2), "versions");
    }

    static void configs() throws Exception {
        String subject = withTwoVersions("configs");
        client(0).updateCompatibility(subject, "NONE");
        expectEqual(client(1).getCompatibility(subject), "NONE", "the level");
        client(1).register(subject, INCOMPATIBLE);
    }

    static void deletion() throws Exception {
        String subject = withTwoVersions("deletion");
        expectEqual(client(0).deleteSchemaVersion(subject, "1"), 1, "the deleted version");
        expectEqual(client(0).deleteSubject(subject), List.of(2), "the deleted subject");
        client(0).deleteSubject(subject, true);
        expectRefusal(40401, () -> client(1).getAllVersions(subject, true));
    }

    static void modes() throws Exception {
        String subject = prefix + "modes";
        client(0).setMode("READONLY", subject);
        expectRefusal(42205, () -> client(1).register(subject, FIRST));
        client(0).setMode("IMPORT", subject);
        expectEqual(client(1).getMode(subject), "IMPORT", "the mode");
    }

    public static void main(String[] arguments) {
        bootstrap = arguments[0];
        urls = arguments[1].split(",");
        toolPath = arguments[2];
        prefix = arguments[3] + "-";
        var all = new Conformance();
        all.checks.put("avro", Conformance::avro);
        all.checks.put("protobuf", Conformance::protobuf);
        all.checks.put("consume", Conformance::consume);
        all.checks.put("produce", Conformance::produce);
        all.checks.put("look_up", Conformance::lookUp);
        all.checks.put("evolution", Conformance::evolution);
        all.checks.put("listing", Conformance::listing);
        all.checks.put("configs", Conformance::configs);
        all.checks.put("deletion", Conformance::deletion);
        all.checks.put("modes", Conformance::modes);
        System.out.println("skip json: the bundle has a codec only for Avro");
        System.out.println("skip guid: the client has no such call");
        System.exit(all.runChecks() == 0 ? 0 : 1);
    }
}
