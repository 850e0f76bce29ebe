// SPDX-License-Identifier: Apache-2.0
// WordCount.java -- an application of Kafka Streams: counts the words of one topic's lines into another topic.

import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

final class WordCount implements AutoCloseable {
    static final Duration PATIENCE = Duration.ofSeconds(60);

    private final KafkaStreams streams;

    /** Starts it; isFresh: without the local state of former runs. */
    WordCount(String bootstrap, String application, String input, String output, boolean isFresh) {
        streams = new KafkaStreams(topology(input, output), config(bootstrap, application));
        if (isFresh) {
            streams.cleanUp();
        }
        streams.start();
    }

    /** Counts exactly once until it is killed: WordCount BOOTSTRAP APPLICATION INPUT OUTPUT DIRECTORY [KEY=VALUE]... */
    public static void main(String[] arguments) {
        Properties config = config(arguments[0], arguments[1]);
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        config.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, 1000);
        config.put(StreamsConfig.STATE_DIR_CONFIG, arguments[4]);
        for (String setting : Arrays.copyOfRange(arguments, 5, arguments.length)) {
            config.put(setting.split("=")[0], setting.split("=")[1]);
        }
        if ("streams".equals(config.get("group.protocol"))) {  // the coordinator then sets both
            config.remove("session.timeout.ms");
            config.remove("heartbeat.interval.ms");
        }
        new KafkaStreams(topology(arguments[2], arguments[3]), config).start();
    }

    private static Properties config(String bootstrap, String application) {
        Properties config = new Properties();
        config.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
        config.put(StreamsConfig.APPLICATION_ID_CONFIG, application);
        config.put(StreamsConfig.STATE_DIR_CONFIG, "state");
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.AT_LEAST_ONCE);
        config.put(StreamsConfig.REPLICATION_FACTOR_CONFIG, 3);
        config.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2);
        // Without a cache each word writes its next count, so that a reader sees every single one.
        config.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        // A stopped application stays in its group, as a restart may follow; the next one waits this long for it.
        config.put("session.timeout.ms", 6000);
        config.put("heartbeat.interval.ms", 1500);
        return config;
    }

    /** The grouping sends the words through a repartition topic, the store writes its changes to a changelog topic. */
    private static Topology topology(String input, String output) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(input, Consumed.with(Serdes.String(), Serdes.String()))
            .flatMapValues(line -> Arrays.asList(line.split(" ")))
            .groupBy((key, word) -> word, Grouped.with("words", Serdes.String(), Serdes.String()))
            .count(Materialized.as("counts"))
            .toStream()
            .to(output, Produced.with(Serdes.String(), Serdes.Long()));
        return builder.build();
    }

    @Override
    public void close() {
        if (!streams.close(PATIENCE)) {
            throw new AssertionError("the application did not stop within " + PATIENCE);
        }
    }
}
