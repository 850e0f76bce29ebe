// The round trip of security.py with @platformatic/kafka: secured.js SETTINGS TOPIC WORD.
'use strict';

const { Consumer, Producer, saslOAuthBearer } = require('@platformatic/kafka');
const { runRoundTrip, tlsOptions } = require('../report/secured.js');

runRoundTrip(async (given, topic, word) => {
  const settings = { clientId: word, bootstrapBrokers: given.bootstrap.split(','), tls: tlsOptions(given), retryDelay: 250 };
  if (given.tls_1_2) settings.tls.maxVersion = 'TLSv1.2';
  if (given.mechanism) {
    const proof = given.token ? { token: given.token, authBytesValidator: saslOAuthBearer.jwtValidateAuthenticationBytes }
      : { username: given.user, password: given.password };
    settings.sasl = { mechanism: given.mechanism, ...proof };
  }
  await new Producer(settings).send({ acks: -1, messages: [{ topic, value: Buffer.from(word) }] });
  const consumer = new Consumer({ ...settings, groupId: word, maxWaitTime: 200, retries: 8 });
  for await (const message of await consumer.consume({ topics: [topic], mode: 'earliest' })) {
    if (String(message.value) === word) return;
  }
  throw new Error('the stream ended before the word');
});
