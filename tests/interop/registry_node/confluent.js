// @confluentinc/schemaregistry: makes the REGISTRY_CHECKS of checks.py.
'use strict';

const { rejects } = require('assert');
const fs = require('fs');
const { createFileRegistry, createMutableRegistry, fromBinary, fromJson, toJson } = require('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
const sr = require('@confluentinc/schemaregistry');
const { Skip, expect, runChecks } = require('../report/report');
const { cases, expectPrinted, expectSame, prefix, producedByTool, text, url, versions } = require('./shared');

const types = createFileRegistry(fromBinary(FileDescriptorSetSchema, fs.readFileSync('order.descriptors')));
const IN_HEADER = { schemaIdSerializer: sr.HeaderSchemaIdSerializer };
const { VALUE } = sr.SerdeType;

// Returns a client with empty caches.
const client = (broker = 0) => new sr.SchemaRegistryClient({ baseURLs: [url(broker)] });
const avro = (schema) => ({ schema, schemaType: 'AVRO' });

async function serialize(item, topic, config = {}, headers = undefined) {
  const registry = client();
  if (item.type === 'PROTOBUF') {
    const serializer = new sr.ProtobufSerializer(registry, VALUE,
      { ...config, autoRegisterSchemas: true, registry: createMutableRegistry(types) });
    return serializer.serialize(topic, fromJson(types.getMessage(item.message), item.value), headers);
  }
  const references = item.uses ? [{ name: item.uses.name, subject: `${topic}-used`, version: 1 }] : [];
  if (item.uses) await registry.register(`${topic}-used`, { schema: text(item.uses.file), schemaType: item.type });
  await registry.register(`${topic}-value`, { schema: text(item.file), schemaType: item.type, references });
  const Serializer = item.type === 'AVRO' ? sr.AvroSerializer : sr.JsonSerializer;
  return new Serializer(registry, VALUE, { ...config, useLatestVersion: true, validate: true })
    .serialize(topic, item.value, headers);
}

async function expectRead(item, topic, bytes, headers = undefined) {
  const Deserializer = { AVRO: sr.AvroDeserializer, JSON: sr.JsonDeserializer, PROTOBUF: sr.ProtobufDeserializer }[item.type];
  const found = await new Deserializer(client(1), VALUE, { validate: true }).deserialize(topic, bytes, headers);
  expectSame(item.message ? toJson(types.getMessage(item.message), found) : found, item.value);
}

async function roundTrip(type) {
  for (const item of cases.filter((each) => each.type === type)) {
    const topic = `${prefix}-${item.name}`;
    await expectRead(item, topic, await serialize(item, topic));
  }
  if (type !== 'PROTOBUF') { // the serializer derives a schema from the value, and registers it
    const item = { type, value: { size: 3, tags: ['a'] } };
    const Serializer = type === 'AVRO' ? sr.AvroSerializer : sr.JsonSerializer;
    const topic = `${prefix}-derived-${type}`;
    await expectRead(item, topic, await new Serializer(client(), VALUE, { autoRegisterSchemas: true }).serialize(topic, item.value));
  }
}

async function guid() {
  for (const item of cases) {
    const [topic, headers] = [`${prefix}-guid-${item.name}`, {}];
    const bytes = await serialize(item, topic, IN_HEADER, headers);
    expect(headers.__value_schema_id[0] === 1, 'the header has no GUID');
    await expectRead(item, topic, bytes, headers);
  }
}

async function consume() {
  for (const item of cases) {
    const [topic, headers] = [`${prefix}-consume-${item.name}`, {}];
    expectPrinted(item, topic, await serialize(item, topic));
    expectPrinted(item, `${topic}-guid`, await serialize(item, topic, IN_HEADER, headers), headers);
  }
}

async function produce() {
  for (const item of cases) {
    const topic = `${prefix}-produce-${item.name}`;
    await expectRead(item, topic, producedByTool(item, topic));
  }
}

async function lookUp() {
  const subject = `${prefix}/look up`;
  const given = await client().registerFullResponse(subject, avro(versions.first), true);
  expectSame(await client(1).getId(subject, avro(versions.respelled), true), given.id);
  expectSame(await client(1).getVersion(subject, avro(versions.respelled)), 1);
  for (const found of [await client(2).getBySubjectAndId('', given.id), await client(2).getByGuid(given.guid)]) {
    expectSame(JSON.parse(found.schema), JSON.parse(versions.first));
  }
  await rejects(client().getId(subject, avro(versions.second)), { status: 404, errorCode: 40403 });
}

async function evolution() {
  const [registry, subject] = [client(), `${prefix}-evolution`];
  await registry.register(subject, avro(versions.first));
  expectSame([await registry.testSubjectCompatibility(subject, avro(versions.second)),
    await registry.testCompatibility(subject, 1, avro(versions.incompatible))], [true, false]);
  await rejects(registry.register(subject, avro(versions.incompatible)), { status: 409 });
  await registry.register(subject, avro(versions.second));
  expectSame((await client(1).getLatestSchemaMetadata(subject)).version, 2);
}

async function twoVersions(name) {
  await client().register(`${prefix}-${name}`, avro(versions.first));
  await client().register(`${prefix}-${name}`, avro(versions.second));
  return `${prefix}-${name}`;
}

async function listing() {
  const subject = await twoVersions('listing');
  expect((await client(1).getAllSubjects()).includes(subject), 'the subject is not listed');
  expectSame(await client(1).getAllVersions(subject), [1, 2]);
  expectSame(JSON.parse((await client(1).getSchemaMetadata(subject, 2)).schema), JSON.parse(versions.second));
}

async function configs() {
  const [registry, subject] = [client(), await twoVersions('configs')];
  expectSame(await registry.updateCompatibility(subject, sr.Compatibility.NONE), 'NONE');
  expectSame(await client(1).getCompatibility(subject), 'NONE');
  await registry.register(subject, avro(versions.incompatible));
  await registry.updateConfig(subject, { compatibility: sr.Compatibility.FULL });
  expectSame((await registry.getConfig(subject)).compatibilityLevel, 'FULL');
  await registry.updateDefaultCompatibility(sr.Compatibility.BACKWARD);
  expectSame([await registry.getDefaultCompatibility(), (await registry.getDefaultConfig()).compatibilityLevel],
    ['BACKWARD', 'BACKWARD']);
}

async function deletion() {
  const [registry, subject] = [client(), await twoVersions('deletion')];
  expectSame(await registry.deleteSubjectVersion(subject, 1), 1);
  expectSame((await client(1).getSchemaMetadata(subject, 1, true)).version, 1);
  expectSame(await registry.deleteSubjectVersion(subject, 1, true), 1);
  expectSame([await registry.deleteSubject(subject), await registry.deleteSubject(subject, true)], [[2], [2]]);
  await rejects(client(1).getAllVersions(subject), { errorCode: 40401 });
}

runChecks([
  ['avro', () => roundTrip('AVRO')], ['json', () => roundTrip('JSON')], ['protobuf', () => roundTrip('PROTOBUF')],
  ['guid', guid], ['consume', consume], ['produce', produce], ['look_up', lookUp], ['evolution', evolution],
  ['listing', listing], ['configs', configs], ['deletion', deletion],
  ['modes', async () => { throw new Skip('the client has no such call'); }],
]).then((failed) => process.exit(failed > 0 ? 1 : 0));
