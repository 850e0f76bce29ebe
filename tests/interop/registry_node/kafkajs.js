// @kafkajs/confluent-schema-registry: makes the REGISTRY_CHECKS of checks.py.
'use strict';

const { rejects } = require('assert');
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');
const { Skip, runChecks } = require('../report/report');
const { cases: allCases, expectPrinted, expectSame, prefix, producedByTool, text, url, versions } = require('./shared');

// The client knows only the first message of a file.
const cases = allCases.filter((item) => item.name !== 'protobuf-parcel');

// Returns a client with empty caches.
const client = (broker = 0) => new SchemaRegistry({ host: url(broker) });
const avro = (schema) => ({ type: 'AVRO', schema });
const lacks = async () => { throw new Skip('the client has no such call'); };

async function serialize(item, topic) {
  const references = item.uses ? [{ name: item.uses.name, subject: `${topic}-used`, version: 1 }] : [];
  if (item.uses) await client().register({ type: item.type, schema: text(item.uses.file) }, { subject: `${topic}-used` });
  const { id } = await client().register({ type: item.type, schema: text(item.file), references }, { subject: `${topic}-value` });
  // The client takes an enum of Protobuf only as a number.
  return client(2).encode(id, item.name === 'protobuf-order' ? { ...item.value, state: 1 } : item.value);
}

async function roundTrip(type) {
  for (const item of cases.filter((each) => each.type === type)) {
    expectSame(await client(1).decode(await serialize(item, `${prefix}-${item.name}`)), item.value);
  }
}

async function consume() {
  for (const item of cases) {
    const topic = `${prefix}-consume-${item.name}`;
    expectPrinted(item, topic, await serialize(item, topic));
  }
}

async function produce() {
  for (const item of cases) {
    expectSame(await client(1).decode(producedByTool(item, `${prefix}-produce-${item.name}`)), item.value);
  }
}

async function lookUp() {
  const subject = `${prefix}-look-up`;
  const { id } = await client().register(avro(versions.first), { subject });
  expectSame([await client(1).getRegistryIdBySchema(subject, avro(versions.respelled)), await client(1).getRegistryId(subject, 1),
    await client(1).getLatestSchemaId(subject)], [id, id, id]);
  await rejects(client().getRegistryIdBySchema(subject, avro(versions.second)), { name: 'ConfluentSchemaRegistryError' });
}

async function evolution() {
  const subject = `${prefix}-evolution`;
  const old = await client().encode((await client().register(avro(versions.first), { subject })).id, { id: 7 });
  await rejects(client().register(avro(versions.incompatible), { subject }), { status: 409 });
  const { id } = await client().register(avro(versions.second), { subject });
  expectSame(await client(1).decode(old, { AVRO: { readerSchema: await client(1).getSchema(id) } }), { id: 7, colour: 'red' });
}

async function configs() {
  const subject = `${prefix}-configs`;
  await client().register(avro(versions.first), { subject, compatibility: 'NONE' });
  await client(1).register(avro(versions.incompatible), { subject, compatibility: 'NONE' });
  await rejects(client().register(avro(versions.first), { subject, compatibility: 'FULL' }), /FULL != NONE/);
}

runChecks([
  ['avro', () => roundTrip('AVRO')], ['json', () => roundTrip('JSON')], ['protobuf', () => roundTrip('PROTOBUF')],
  ['guid', lacks], ['consume', consume], ['produce', produce], ['look_up', lookUp], ['evolution', evolution],
  ['listing', lacks], ['configs', configs], ['deletion', lacks], ['modes', lacks],
]).then((failed) => process.exit(failed > 0 ? 1 : 0));
