// SPDX-License-Identifier: Apache-2.0
// Secured.java -- the round trip of security.py with the Java client: Secured SETTINGS TOPIC WORD [RENEWALS].
// With RENEWALS, records go round until producer and consumer have each authenticated again that many times.

import java.io.FileReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public final class Secured {
    private static final String RENEWED = "successful-reauthentication-total";

    public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        try (FileReader file = new FileReader(arguments[0])) {
            settings.load(file);
        }
        String topic = arguments[1];
        String word = arguments[2];
        int renewals = arguments.length > 3 ? Integer.parseInt(arguments[3]) : 0;
        settings.putAll(Map.of("group.id", word, "auto.offset.reset", "earliest", "fetch.max.wait.ms", "100"));
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            do {
                producer.send(new ProducerRecord<>(topic, word)).get();
                read(consumer, word);
                Thread.sleep(50);
            } while (Math.min(metric(producer.metrics(), RENEWED), metric(consumer.metrics(), RENEWED)) < renewals);
            for (String name : List.of("failed-reauthentication-total", "connection-close-total")) {
                if (metric(producer.metrics(), name) + metric(consumer.metrics(), name) > 0) {
                    throw new AssertionError(name + " is not 0");
                }
            }
        }
        System.out.println("read " + word);
    }

    private static void read(KafkaConsumer<String, String> consumer, String word) {
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                if (record.value().equals(word)) {
                    return;
                }
            }
        }
    }

    private static double metric(Map<MetricName, ? extends Metric> metrics, String name) {
        return (double) metrics.values().stream().filter(metric -> metric.metricName().name().equals(name))
            .findFirst().orElseThrow().metricValue();
    }
}
