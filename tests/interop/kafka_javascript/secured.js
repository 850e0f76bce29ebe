// The round trip of security.py with @confluentinc/kafka-javascript: secured.js SETTINGS TOPIC WORD.
'use strict';

const { Kafka } = require('@confluentinc/kafka-javascript').KafkaJS;
const { runRoundTrip } = require('../report/secured.js');

runRoundTrip(async (settings, topic, word) => {
  const kafka = new Kafka(settings);
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic, messages: [{ value: word }] }).finally(() => producer.disconnect());
  const consumer = kafka.consumer({ 'group.id': word, 'auto.offset.reset': 'earliest' });
  await consumer.connect();
  await consumer.subscribe({ topic });
  await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async ({ message }) => String(message.value) === word && resolve() }).catch(reject);
  });
  await consumer.disconnect();
});
