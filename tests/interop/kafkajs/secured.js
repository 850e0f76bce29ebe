// The round trip of security.py with KafkaJS: secured.js SETTINGS TOPIC WORD.
'use strict';

const { Kafka, logLevel } = require('kafkajs');
const { runRoundTrip, tlsOptions } = require('../report/secured.js');

runRoundTrip(async (given, topic, word) => {
  const sasl = given.mechanism && {
    mechanism: given.mechanism, username: given.user, password: given.password,
    oauthBearerProvider: async () => ({ value: given.token }),
  };
  const kafka = new Kafka({
    brokers: given.bootstrap.split(','), ssl: tlsOptions(given), sasl, logLevel: logLevel.NOTHING,
    connectionTimeout: 10000, retry: { retries: 2 },
  });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic, messages: [{ value: word }] });
  const consumer = kafka.consumer({ groupId: word, retry: { retries: 8 } });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async ({ message }) => String(message.value) === word && resolve() }).catch(reject);
  });
});
