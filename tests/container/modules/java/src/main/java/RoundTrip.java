import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/**
 * Starts the image with Testcontainers for Java, sends a message, and prints what a consumer group reads.
 *
 * <p>usage: RoundTrip apache|confluent MESSAGE
 */
public class RoundTrip {
    public static void main(String[] arguments) throws Exception {
        DockerImageName image = DockerImageName.parse("flotilla:latest");
        if (arguments[0].equals("apache")) {
            try (var kafka = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"))) {
                kafka.start();
                roundTrip(kafka.getBootstrapServers(), arguments[1]);
            }
        } else {
            try (var kafka = new ConfluentKafkaContainer(image.asCompatibleSubstituteFor("confluentinc/cp-kafka"))) {
                kafka.start();
                roundTrip(kafka.getBootstrapServers(), arguments[1]);
            }
        }
    }

    static void roundTrip(String address, String message) throws Exception {
        Map<String, Object> settings =
            Map.of("bootstrap.servers", address, "group.id", "readers", "auto.offset.reset", "earliest");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("hello", message)).get();
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("hello"));
            System.out.println(consumer.poll(Duration.ofMinutes(1)).iterator().next().value());
        }
    }
}
