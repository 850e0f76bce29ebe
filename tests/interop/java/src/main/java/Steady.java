// SPDX-License-Identifier: Apache-2.0
// Steady.java -- the producers and consumers of tests/interop/outage.py with the Java client.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public final class Steady {
    public static void main(String[] arguments) {
        if (arguments.length > 0) {
            for (var definition : List.of(ProducerConfig.configDef(), ConsumerConfig.configDef())) {
                definition.defaultValues().forEach((key, value) -> System.out.println(key + " = " + value));
            }
            return;
        }
        for (Scanner lines = new Scanner(System.in); lines.hasNextLine();) {
            Scanner words = new Scanner(lines.nextLine());
            new Thread(() -> run(words.next(), words.next(), words.next(), words.nextInt(), words)).start();
        }
        System.exit(0);
    }

    private static void run(String role, String name, String topic, int partitions, Scanner settings) {
        Map<String, Object> config = new HashMap<>(Map.of("client.id", name));
        settings.tokens().map(word -> word.split("=")).forEach(pair -> config.put(pair[0], pair[1]));
        try {
            if (role.equals("producer")) {
                produce(name, topic, partitions, config);
            } else {
                consume(name, topic, config);
            }
        } catch (Exception error) {
            System.out.println(name + " " + describe(error));
        }
    }

    private static String describe(Exception error) {
        return "error " + error.toString().replaceAll("\\s+", " ");
    }

    private static void produce(String name, String topic, int partitions, Map<String, Object> config)
        throws InterruptedException {
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        while (true) {
            for (int partition = 0; partition < partitions; partition++) {
                producer.send(new ProducerRecord<>(topic, partition, null, ""), (sent, error) ->
                    System.out.println(name + " " + (error == null ? sent.partition() + " " + sent.offset() : describe(error))));
            }
            Thread.sleep(200);
        }
    }

    private static void consume(String name, String topic, Map<String, Object> config) {
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                System.out.println(name + " " + record.partition() + " " + record.offset());
            }
        }
    }
}
