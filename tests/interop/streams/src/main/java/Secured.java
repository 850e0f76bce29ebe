// SPDX-License-Identifier: Apache-2.0
// Secured.java -- the round trip of security.py with Kafka Streams: Secured SETTINGS TOPIC WORD.
// The application turns the record of the topic "seed" into the word.

import java.io.FileReader;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

public final class Secured {
    public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        try (FileReader file = new FileReader(arguments[0])) {
            settings.load(file);
        }
        String topic = arguments[1];
        String word = arguments[2];
        settings.putAll(Map.of("application.id", word, "state.dir", "state",
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class));
        CompletableFuture<Object> read = new CompletableFuture<>();
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("seed").mapValues(value -> word).to(topic);
        builder.stream(topic).filter((key, value) -> word.equals(value)).foreach((key, value) -> read.complete(value));
        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(error -> {
            read.completeExceptionally(error);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
        try {
            System.out.println("read " + read.get());
        } catch (ExecutionException error) {
            error.printStackTrace();
            System.exit(1);
        }
        streams.close();
    }
}
