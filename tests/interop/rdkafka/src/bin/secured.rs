// SPDX-License-Identifier: Apache-2.0
//
// The round trip of security.py with rdkafka: secured SETTINGS TOPIC WORD.

use futures::executor::block_on;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::producer::{FutureProducer, FutureRecord};
use rdkafka::{ClientConfig, ClientContext, Message};

extern "C" {
    // Unlike exit, this call does not free OpenSSL's state under librdkafka's running threads.
    fn _exit(status: i32) -> !;
}

struct EndOnError;

impl ClientContext for EndOnError {
    fn error(&self, error: KafkaError, reason: &str) {
        eprintln!("{error}: {reason}");
        unsafe { _exit(1) }
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let (topic, word) = (&arguments[2], &arguments[3]);
    let mut config = ClientConfig::new();
    for (key, value) in std::fs::read_to_string(&arguments[1])?.lines().filter_map(|line| line.split_once('=')) {
        config.set(key, value);
    }
    let producer: FutureProducer<EndOnError> = config.create_with_context(EndOnError)?;
    let sent = producer.send_result(FutureRecord::<(), _>::to(topic).payload(word)).map_err(|(error, _)| error)?;
    block_on(sent)?.map_err(|(error, _)| error)?;
    let consumer: BaseConsumer = config.set("group.id", word).set("auto.offset.reset", "earliest").create()?;
    consumer.subscribe(&[topic])?;
    for message in consumer.iter() {
        if message?.payload() == Some(word.as_bytes()) {
            println!("read {word}");
            break;
        }
    }
    Ok(())
}
