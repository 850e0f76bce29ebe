// SPDX-License-Identifier: Apache-2.0
// Driver.java -- the commands of tests/interop/driver.py with the Java client.

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public final class Driver {
    interface Worker {
        List<String> take();

        void settle(String outcome);

        void close();
    }

    private final String bootstrap;
    private Worker worker;
    private KafkaProducer<String, String> producer;
    private KafkaConsumer<String, String> consumer;

    private Driver(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] arguments) {
        Map<String, Driver> actors = new HashMap<>();
        for (Scanner lines = new Scanner(System.in); lines.hasNextLine();) {
            Scanner words = new Scanner(lines.nextLine());
            Driver actor = actors.computeIfAbsent(words.next(), name -> new Driver(arguments[0]));
            try {
                System.out.println("ok " + String.join(" ", actor.carryOut(words.next(), words)));
            } catch (Exception error) {
                System.out.println(("error " + error + " " + error.getCause()).replaceAll("\\s+", " "));
            }
        }
        System.exit(0);
    }

    private List<String> carryOut(String command, Scanner words) throws Exception {
        List<String> answer = new ArrayList<>();
        switch (command) {
            case "producer" -> startProducer(words.next(), words.next());
            case "begin" -> producer.beginTransaction();
            case "send" -> producer.send(new ProducerRecord<>(words.next(), words.nextInt(), null, words.next())).get();
            case "offsets" ->
                producer.sendOffsetsToTransaction(offset(words.next(), 0, words.nextLong()), consumer.groupMetadata());
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "consumer" -> subscribe(words.next(), words);
            case "poll" -> consumer.poll(Duration.ofMillis(50)).forEach(record -> answer.add(record.value()));
            case "assignment" ->
                consumer.assignment().forEach(held -> answer.add(held.topic() + ":" + held.partition()));
            case "save" -> consumer.commitSync(offset(words.next(), words.nextInt(), words.nextLong()));
            case "share" -> worker = (Worker) Class.forName("ShareWorker").getConstructors()[0]
                .newInstance(bootstrap, words.next(), words.next(), words.nextInt());
            case "take" -> answer.addAll(worker.take());
            case "settle" -> worker.settle(words.next());
            case "close" -> close();
            default -> throw new AssertionError(command);
        }
        return answer;
    }

    private static Map<TopicPartition, OffsetAndMetadata> offset(String topic, int partition, long offset) {
        return Map.of(new TopicPartition(topic, partition), new OffsetAndMetadata(offset));
    }

    private void startProducer(String id, String timeout) {
        Map<String, Object> config =
            Map.of("bootstrap.servers", bootstrap, "transactional.id", id, "transaction.timeout.ms", timeout);
        producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
    }

    private void subscribe(String topic, Scanner settings) throws ReflectiveOperationException {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        settings.tokens().map(word -> word.split("=")).forEach(pair -> config.put(pair[0], pair[1]));
        consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        if (!topic.startsWith("^")) {
            consumer.subscribe(List.of(topic));
            return;
        }
        // This file also compiles with version 3.9, which lacks the class.
        Class<?> pattern = Class.forName("org.apache.kafka.clients.consumer.SubscriptionPattern");
        KafkaConsumer.class.getMethod("subscribe", pattern)
            .invoke(consumer, pattern.getConstructor(String.class).newInstance(topic));
    }

    private void close() {
        if (worker != null) {
            worker.close();
        }
        if (consumer != null) {
            consumer.close();
        }
        if (producer != null) {
            producer.close(Duration.ZERO);
        }
    }
}
