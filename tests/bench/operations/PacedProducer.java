// SPDX-License-Identifier: Apache-2.0
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Sends ascending numbers of 100 digits to every partition, until its input ends. The producer has its defaults, which
 * include acks=all and idempotence.
 *
 * <pre>PacedProducer SERVERS TOPIC PARTITIONS INTERVAL_MS</pre>
 *
 * Prints a line for each acknowledgement: the partition, the number, and the nanoseconds of CLOCK_MONOTONIC at which the
 * record was due and was acknowledged. A failed record ends the program with status 1.
 */
public final class PacedProducer {
    private static void send(KafkaProducer<String, String> producer, String topic, int partition, long number, long due) {
        producer.send(new ProducerRecord<>(topic, partition, null, String.format("%0100d", number)), (metadata, failure) -> {
            if (failure != null) {
                System.err.println("PacedProducer: " + failure);
                Runtime.getRuntime().halt(1);
            }
            System.out.println(partition + " " + number + " " + due + " " + System.nanoTime());
        });
    }

    public static void main(String[] arguments) throws InterruptedException {
        int partitions = Integer.parseInt(arguments[2]);
        long interval = TimeUnit.MILLISECONDS.toNanos(Long.parseLong(arguments[3]));
        Thread input = new Thread(() -> new java.util.Scanner(System.in).hasNext());
        input.setDaemon(true);
        input.start();
        try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", arguments[0]), new StringSerializer(),
                                                new StringSerializer())) {
            for (long number = 0, due = System.nanoTime(); input.isAlive(); number++, due += interval) {
                TimeUnit.NANOSECONDS.sleep(due - System.nanoTime());
                for (int partition = 0; partition < partitions; partition++) {
                    send(producer, arguments[1], partition, number, due);
                }
            }
        }
    }
}
