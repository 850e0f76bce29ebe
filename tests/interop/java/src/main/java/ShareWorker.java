// SPDX-License-Identifier: Apache-2.0
// ShareWorker.java -- the commands of tests/interop/driver.py for share consumers, which version 3.9 lacks.

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public final class ShareWorker implements Driver.Worker {
    private final KafkaShareConsumer<String, String> consumer;
    private ConsumerRecords<String, String> jobs;

    public ShareWorker(String bootstrap, String topic, String group, int count) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group,
            "share.acknowledgement.mode", "explicit", "max.poll.records", count);
        consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
    }

    @Override
    public List<String> take() {
        List<String> values = new ArrayList<>();
        jobs = consumer.poll(Duration.ofMillis(50));
        jobs.forEach(job -> values.add(job.value() + "#" + job.deliveryCount().orElseThrow()));
        return values;
    }

    @Override
    public void settle(String outcome) {
        jobs.forEach(job -> consumer.acknowledge(job, AcknowledgeType.valueOf(outcome.toUpperCase())));
        consumer.commitSync().values().forEach(failure -> failure.ifPresent(error -> {
            throw error;
        }));
    }

    @Override
    public void close() {
        consumer.close();
    }
}
