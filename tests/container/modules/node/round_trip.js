// Starts the image with Testcontainers for Node.js, sends a message, and prints what a consumer group reads.
// usage: round_trip.js MESSAGE
const { KafkaContainer } = require("@testcontainers/kafka");
const { Kafka, logLevel } = require("kafkajs");

async function roundTrip(address, value) {
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: "hello", messages: [{ value }] });
  await producer.disconnect();

  const consumer = kafka.consumer({ groupId: "readers", maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic: "hello", fromBeginning: true });
  const read = await new Promise((resolve, reject) =>
    consumer.run({ eachMessage: async ({ message }) => resolve(message.value) }).catch(reject));
  await consumer.disconnect();
  return read.toString();
}

async function main() {
  // podman 4.3 lists the image's exposed ports as bindings, and the module waits until each is published.
  const container = await new KafkaContainer("flotilla-kraft:8.0.0").withExposedPorts(9092, 9644, 19092, 29092).start();
  try {
    console.log(await roundTrip(`${container.getHost()}:${container.getMappedPort(9093)}`, process.argv[2]));
  } finally {
    await container.stop();
  }
}

main();
