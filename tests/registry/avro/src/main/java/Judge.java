// SPDX-License-Identifier: Apache-2.0
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.Decoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Answers the requests of schema_probe.c with Apache Avro. */
public class Judge {
    static final ObjectMapper JSON = new ObjectMapper();

    record Parsed(Schema schema, String plain) {}

    @SuppressWarnings("deprecation") // only this toString() leaves out the types of references
    static Parsed parse(JsonNode request) {
        Schema.Parser parser = new Schema.Parser();
        for (JsonNode reference : request.path("references")) {
            parser.parse(reference.get("schema").asText());
        }
        List<Schema> referenced = List.copyOf(parser.getTypes().values());
        Schema schema = parser.parse(request.get("schema").asText());
        return new Parsed(schema, schema.toString(referenced, false));
    }

    static void copy(Schema schema, Decoder from, Encoder to) throws IOException {
        new GenericDatumWriter<>(schema).write(new GenericDatumReader<>(schema).read(null, from), to);
        to.flush();
    }

    static void answer(JsonNode request, ObjectNode response) throws IOException {
        Parsed parsed = parse(request);
        Schema schema = parsed.schema();
        response.put("plain", parsed.plain());
        if (request.has("writer")) {
            Schema writer = parse(request.get("writer")).schema();
            response.put("reads", SchemaCompatibility.checkReaderWriterCompatibility(schema, writer).getType()
                == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE);
        }
        if (request.has("decode")) {
            var json = new ByteArrayOutputStream();
            byte[] payload = HexFormat.of().parseHex(request.get("decode").asText());
            copy(schema, DecoderFactory.get().binaryDecoder(payload, null), EncoderFactory.get().jsonEncoder(schema, json));
            response.put("json", json.toString(StandardCharsets.UTF_8));
        }
        if (request.has("encode")) {
            var payload = new ByteArrayOutputStream();
            // The blocking encoder splits arrays and maps into blocks with negative counts.
            Encoder encoder = request.path("in_blocks").asBoolean()
                ? new EncoderFactory().configureBlockSize(64).blockingBinaryEncoder(payload, null)
                : EncoderFactory.get().binaryEncoder(payload, null);
            copy(schema, DecoderFactory.get().jsonDecoder(schema, request.get("encode").asText()), encoder);
            response.put("payload", HexFormat.of().formatHex(payload.toByteArray()));
        }
    }

    public static void main(String[] arguments) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            ObjectNode response = JSON.createObjectNode();
            try {
                answer(JSON.readTree(line), response);
            } catch (IOException | RuntimeException | StackOverflowError problem) {
                response.put("error", problem.toString());
            }
            System.out.write(JSON.writeValueAsBytes(response));
            System.out.println();
        }
    }
}
