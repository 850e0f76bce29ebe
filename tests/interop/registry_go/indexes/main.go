// SPDX-License-Identifier: Apache-2.0

// This program is a peer of test_message_indexes.py, with the Protobuf serializer and deserializer of confluent-kafka-go.
package main

import (
	"encoding/hex"
	"fmt"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	url, topic, action := os.Args[1], os.Args[2], os.Args[3]
	set := new(descriptorpb.FileDescriptorSet)
	files := must(protodesc.NewFiles(must(set, proto.Unmarshal(must(os.ReadFile("ledger.descriptors")), set))))
	message := func(name string) *dynamicpb.Message {
		return dynamicpb.NewMessage(must(files.FindDescriptorByName(protoreflect.FullName(name))).(protoreflect.MessageDescriptor))
	}
	client := must(schemaregistry.NewClient(schemaregistry.NewConfig(url)))
	config := protobuf.NewSerializerConfig()
	config.AutoRegisterSchemas = action == "register" || action == "normalize"
	config.NormalizeSchemas = action == "normalize"
	config.UseLatestVersion = action == "latest"
	writer := must(protobuf.NewSerializer(client, serde.ValueSerde, config))
	reader := must(protobuf.NewDeserializer(client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
	reader.MessageFactory = func(_, name string) (any, error) { return message(name), nil }

	for _, item := range os.Args[4:] {
		if action == "read" {
			fmt.Println(proto.MessageName(must(reader.Deserialize(topic, must(hex.DecodeString(item)))).(proto.Message)))
			continue
		}
		value := message(item)
		value.Set(value.Descriptor().Fields().ByNumber(1), protoreflect.ValueOfInt64(5))
		fmt.Println(hex.EncodeToString(must(writer.Serialize(topic, value))))
	}
}
