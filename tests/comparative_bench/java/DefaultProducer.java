// SPDX-License-Identifier: Apache-2.0
import java.util.Map;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Sends as fast as Kafka's own producer can with its defaults, which include acks=all and idempotence.
 *
 * <pre>DefaultProducer SERVERS TOPIC SIZE LEAD_IN_SECONDS SECONDS BYTES_MAX</pre>
 *
 * The JVM compiles the client during the lead-in. The program prints "ready" after it, and one JSON object at its end.
 * Lead-in and load each end after half of BYTES_MAX, unless that is 0.
 */
public final class DefaultProducer {
    private static final int RECORDS_BETWEEN_CLOCKS = 256;
    private static final Callback END_ON_FAILURE = (metadata, failure) -> {
        if (failure != null) {
            System.err.println("DefaultProducer: " + failure);
            Runtime.getRuntime().halt(1);
        }
    };

    /** Returns the number of records, which are all acknowledged. */
    private static long send(KafkaProducer<byte[], byte[]> producer, String topic, byte[] value, long seconds, long countMax) {
        long begin = System.nanoTime();
        long count = 0;
        for (; count < countMax && System.nanoTime() - begin < seconds * 1_000_000_000; count += RECORDS_BETWEEN_CLOCKS) {
            for (int i = 0; i < RECORDS_BETWEEN_CLOCKS; i++) {
                producer.send(new ProducerRecord<>(topic, value), END_ON_FAILURE);
            }
        }
        producer.flush();
        return count;
    }

    public static void main(String[] arguments) {
        String topic = arguments[1];
        byte[] value = "x".repeat(Integer.parseInt(arguments[2])).getBytes();
        long bytesMax = Long.parseLong(arguments[5]);
        long countMax = bytesMax > 0 ? bytesMax / 2 / value.length : Long.MAX_VALUE;
        try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", arguments[0]), new ByteArraySerializer(),
                                                new ByteArraySerializer())) {
            send(producer, topic, value, Long.parseLong(arguments[3]), countMax);
            System.out.println("ready");
            long begin = System.nanoTime();
            long count = send(producer, topic, value, Long.parseLong(arguments[4]), countMax);
            System.out.println("{\"count\": " + count + ", \"seconds\": " + (System.nanoTime() - begin) / 1e9 + "}");
        }
    }
}
