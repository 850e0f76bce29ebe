import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Tests a producer against a broker that fails on command. Run it with {@code mvn test}. */
class OrdersTest {
    static final int ADMIN_PORT = 9644;
    static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    static final KafkaContainer FLOTILLA =
        new KafkaContainer(DockerImageName.parse("flotilla:latest").asCompatibleSubstituteFor("apache/kafka"))
            .withEnv("FLOTILLAD_FAULT_INJECTION", "true");

    /** The code under test. Without enable.idempotence, a lost response would store the order twice. */
    static void sendOrder(String servers, String topic, String order) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "enable.idempotence", true);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, order)).get();
        }
    }

    @BeforeAll
    static void start() {
        FLOTILLA.addExposedPort(ADMIN_PORT);
        FLOTILLA.start();
    }

    @AfterAll
    static void stop() {
        FLOTILLA.stop();
    }

    @AfterEach
    void removeRules() throws Exception {
        faults("DELETE", "", "");
    }

    @Test
    void anOrderIsStoredOnceAlthoughItsResponseIsLost() throws Exception {
        faults("POST", "", """
            {"name": "lost", "api": "Produce", "topic": "orders", "count": 1, "lose_response": true}""");

        sendOrder(FLOTILLA.getBootstrapServers(), "orders", "one bicycle");

        faults("GET", "?name=lost&hits=1", ""); // the fault has happened
        assertEquals(1, countRecords("orders"));
    }

    @Test
    void aRefusedOrderIsReported() throws Exception {
        faults("POST", "", """
            {"api": "Produce", "topic": "refused", "error": "TOPIC_AUTHORIZATION_FAILED"}""");

        var failure = assertThrows(ExecutionException.class,
            () -> sendOrder(FLOTILLA.getBootstrapServers(), "refused", "one bicycle"));

        assertInstanceOf(TopicAuthorizationException.class, failure.getCause());
        assertEquals(0, countRecords("refused"));
    }

    static void faults(String method, String query, String body) throws Exception {
        URI uri = URI.create("http://%s:%d/v1/faults%s".formatted(FLOTILLA.getHost(), FLOTILLA.getMappedPort(ADMIN_PORT), query));
        HttpRequest request = HttpRequest.newBuilder(uri)
            .header("Content-Type", "application/json")
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .build();
        HttpResponse<String> response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
        assertEquals(2, response.statusCode() / 100, response.body());
    }

    static long countRecords(String topic) {
        Map<String, Object> settings = Map.of("bootstrap.servers", FLOTILLA.getBootstrapServers());
        TopicPartition partition = new TopicPartition(topic, 0);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            return consumer.endOffsets(List.of(partition)).get(partition);
        }
    }
}
