// SPDX-License-Identifier: Apache-2.0

// This program makes the REGISTRY_CHECKS of checks.py with franz-go's package sr. The package frames records but has no
// codecs, so payloads stand here as bytes. The tool carries records to and from the brokers.
package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"flotilla/interop/report"

	"github.com/twmb/franz-go/pkg/sr"
)

type format struct {
	kind      sr.SchemaType
	extension string
	reference string
	index     []int
	payload   string // of the customer
}

const customer = `{"name":"Zoë","age":41}`

var (
	bootstrap, urls, toolPath, prefix = os.Args[1], strings.Split(os.Args[2], ","), os.Args[3], os.Args[4]

	ctx           = context.Background()
	writer        = must(sr.NewClient(sr.URLs(urls[0])))
	reader        = must(sr.NewClient(sr.URLs(urls[1])))
	header        = new(sr.ConfluentHeader)
	avro          = format{sr.TypeAvro, "avsc", "shop.Customer", nil, "\x08Zoë\x52"}
	jsonSchema    = format{sr.TypeJSON, "json", "customer.json", nil, customer}
	protobuf      = format{sr.TypeProtobuf, "proto", "customer.proto", []int{0}, "\x0a\x04Zoë\x10\x29"}
	formats       = []format{avro, jsonSchema, protobuf}
	first         = record("")
	second        = record(`,{"name":"colour","type":"string","default":"red"}`)
	incompatible  = record(`,{"name":"weight","type":"int"}`)
	withDeletions = sr.WithParams(ctx, sr.ShowDeleted)
)

// A panic fails the running check.
func demand(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	demand(err)
	return value
}

func equal(what string, found, wanted any) { demand(report.Equal(what, found, wanted)) }

func refused(err error, wanted *sr.Error) {
	response, ok := errors.AsType[*sr.ResponseError](err)
	if !ok || response.ErrorCode != wanted.Code {
		panic(fmt.Sprintf("error %v where %s was due", err, wanted.Name))
	}
}

func errorOf[T any](_ T, err error) error { return err }

func record(fields string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"Item","fields":[{"name":"id","type":"long"}` + fields + `]}`}
}

func tool(words ...string) string {
	command := exec.Command(toolPath, append([]string{"-b", bootstrap}, words...)...)
	command.Stderr = os.Stderr
	return strings.TrimSpace(string(must(command.Output())))
}

func (f format) path(name string) string { return "../schemas/" + name + "." + f.extension }

func (f format) register(subject, name string, references ...sr.SchemaReference) sr.SubjectSchema {
	schema := sr.Schema{Schema: string(must(os.ReadFile(f.path(name)))), Type: f.kind, References: references}
	return must(writer.CreateSchema(ctx, subject, schema))
}

func (f format) roundTrip() {
	used := f.register(prefix+"/customer."+f.extension, "customer")
	reference := sr.SchemaReference{Name: f.reference, Subject: used.Subject, Version: used.Version}
	order := f.register(prefix+"/order."+f.extension, "order", reference)
	found := must(reader.SchemaByID(ctx, order.ID))
	equal("type and references", []any{found.Type, found.References}, []any{f.kind, []sr.SchemaReference{reference}})
	equal("the text is the same", must(reader.SchemaTextByID(ctx, order.ID)) == found.Schema, true)
	equal("the id of that text", must(reader.LookupSchema(ctx, order.Subject, found)).ID, order.ID)
	equal("referenced by", must(reader.SchemaReferences(ctx, used.Subject, used.Version))[0].ID, order.ID)
	refused(writer.DeleteSchema(ctx, used.Subject, used.Version, sr.SoftDelete), sr.ErrReferenceExists)
}

func guid() {
	for _, f := range formats {
		given := f.register(prefix+"-guid-"+f.extension, "customer")
		found := must(reader.SchemaByGUID(ctx, given.GUID))
		equal("the schema is the same", found.Schema.Schema == given.Schema.Schema && found.Type == f.kind, true)
		equal("the ids", must(reader.SchemaIDsByGUID(ctx, given.GUID)), []sr.ContextID{{Context: ".", ID: given.ID}})
	}
}

// A map entry counts in the message indexes only where the text writes it out.
func exchangeNestedMessages() {
	for index, name := range []string{"ledger", "ledger_written"} {
		topic := prefix + "-" + name
		start := must(header.AppendEncode(nil, protobuf.register(topic+"-value", name).ID, []int{0, index}))
		tool("topic", "create", topic, "-p", "1")
		tool("produce", topic, "--schema", topic+"-value", "--message", "Ledger.Paid", "-v", `{"paid":5}`)
		equal(topic, tool("consume", topic, "--encoding", "hex", "-e"), hex.EncodeToString(start)+"0805")
		equal(topic, tool("consume", topic, "--decode", "-e"), `{"paid":"5"}`)
	}
}

func consume() {
	exchangeNestedMessages()
	for _, f := range formats {
		topic := prefix + "-consume-" + f.extension
		given := f.register(topic+"-value", "customer")
		tool("topic", "create", topic, "-p", "1")
		byID, byGUID := must(header.AppendEncode(nil, given.ID, f.index)), must(header.AppendEncodeGUID(nil, given.GUID, f.index))
		for _, start := range [][]byte{byID, byGUID} {
			tool("produce", topic, "--encoding", "hex", "-v", hex.EncodeToString(append(start, f.payload...)))
		}
		equal(topic, tool("consume", topic, "--decode", "-n", "2"), customer+"\n"+customer)
	}
}

func produce() {
	for _, f := range formats {
		topic := prefix + "-produce-" + f.extension
		tool("topic", "create", topic, "-p", "1")
		tool("schema", "register", topic+"-value", f.path("customer"))
		tool("produce", topic, "--schema", topic+"-value", "-v", customer)
		options := []sr.EncodingOpt{sr.DecodeFn(func(payload []byte, into any) error {
			*into.(*string) = string(payload)
			return nil
		})}
		if f.index != nil {
			options = append(options, sr.Index(f.index...))
		}
		var serde sr.Serde
		var payload string
		serde.Register(must(reader.SchemaByVersion(ctx, topic+"-value", -1)).ID, "", options...)
		demand(serde.Decode(must(hex.DecodeString(tool("consume", topic, "--encoding", "hex", "-n", "1"))), &payload))
		equal(topic, []byte(payload), []byte(f.payload))
	}
}

func twoVersions(name string) (string, sr.SubjectSchema) {
	subject := prefix + "-" + name
	must(writer.CreateSchema(ctx, subject, first))
	return subject, must(writer.CreateSchema(ctx, subject, record(`,{"name":"go_`+name+`","type":"int","default":0}`)))
}

func lookUp() {
	subject := prefix + "-look-up"
	given := must(writer.CreateSchema(sr.WithParams(ctx, sr.Normalize), subject, first))
	respelled := sr.Schema{Schema: `{"fields": [{"type": {"type": "long"}, "name": "id"}], "name": "Item", "type": "record"}`}
	equal("the id", must(reader.LookupSchema(ctx, subject, respelled)).ID, given.ID)
	equal("the text", must(reader.SchemaTextByVersion(ctx, subject, 1)), first.Schema)
	refused(errorOf(reader.LookupSchema(ctx, subject, second)), sr.ErrSchemaNotFound)
	refused(errorOf(reader.SchemaByVersion(ctx, subject, 2)), sr.ErrVersionNotFound)
	refused(errorOf(reader.SchemaByVersion(ctx, subject, 0)), sr.ErrInvalidVersion)
	refused(errorOf(writer.CreateSchema(ctx, subject, sr.Schema{Schema: "{"})), sr.ErrInvalidSchema)
}

func evolution() {
	subject, _ := twoVersions("evolution")
	for _, version := range []int{1, -1, -2} { // -1: the latest; -2: all
		verdict := must(reader.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, version, incompatible))
		equal("the verdict names the field", !verdict.Is && strings.Contains(fmt.Sprint(verdict.Messages), "weight"), true)
		equal("compatible", must(reader.CheckCompatibility(ctx, subject, version, second)).Is, true)
	}
	refused(errorOf(writer.CreateSchema(ctx, subject, incompatible)), sr.ErrIncompatibleSchema)
	equal("the version", must(writer.CreateSchema(ctx, subject, second)).Version, 3)
}

func listing() {
	subject, latest := twoVersions("listing")
	ours := sr.WithParams(ctx, sr.SubjectPrefix(subject))
	equal("subjects", must(reader.Subjects(ours)), []string{subject})
	equal("versions", must(reader.SubjectVersions(ctx, subject)), []int{1, 2})
	equal("schemas", len(must(reader.Schemas(ctx, subject))), 2)
	equal("all schemas", len(must(reader.AllSchemas(ours))), 2)
	equal("the latest", must(reader.AllSchemas(sr.WithParams(ours, sr.LatestOnly)))[0].ID, latest.ID)
	equal("a page", must(reader.AllSchemas(sr.WithParams(ours, sr.Offset(1), sr.Limit(1))))[0].Version, 2)
	equal("subjects of an id", must(reader.SubjectsByID(ctx, latest.ID)), []string{subject})
	equal("versions of an id", must(reader.SchemaVersionsByID(ctx, latest.ID)), []sr.SubjectVersion{{Subject: subject, Version: 2}})
	equal("types", must(reader.SupportedTypes(ctx)), []sr.SchemaType{sr.TypeAvro, sr.TypeProtobuf, sr.TypeJSON})
	equal("contexts", must(reader.Contexts(ctx)), []string{"."})
}

func level(results []sr.CompatibilityResult) sr.CompatibilityLevel {
	return must(results[0].Level, results[0].Err)
}

func configs() {
	subject, _ := twoVersions("configs")
	refused(reader.Compatibility(ctx, subject)[0].Err, sr.ErrSubjectLevelCompatibilityNotConfigured)
	for _, scope := range []string{subject, sr.GlobalSubject} {
		equal("set", level(writer.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, scope)), sr.CompatFull)
		equal("in force", level(reader.Compatibility(sr.WithParams(ctx, sr.DefaultToGlobal), subject)), sr.CompatFull)
		equal("reset", level(writer.ResetCompatibility(ctx, scope)), sr.CompatFull)
	}
	equal("the default", level(reader.Compatibility(ctx)), sr.CompatBackward)
}

func deletion() {
	subject, latest := twoVersions("deletion")
	refused(errorOf(writer.DeleteSubject(ctx, subject, sr.HardDelete)), sr.ErrSubjectNotSoftDeleted)
	demand(writer.DeleteSchema(ctx, subject, -1, sr.SoftDelete))
	refused(writer.DeleteSchema(ctx, subject, 2, sr.SoftDelete), sr.ErrSchemaVersionSoftDeleted)
	equal("deleted versions", must(reader.SubjectVersions(sr.WithParams(ctx, sr.DeletedOnly), subject)), []int{2})
	equal("its id", must(reader.SchemaByVersion(withDeletions, subject, 2)).ID, latest.ID)
	demand(writer.DeleteSchema(ctx, subject, 2, sr.HardDelete))
	equal("soft", must(writer.DeleteSubject(ctx, subject, sr.SoftDelete)), []int{1})
	refused(errorOf(writer.DeleteSubject(ctx, subject, sr.SoftDelete)), sr.ErrSubjectSoftDeleted)
	equal("hard", must(writer.DeleteSubject(ctx, subject, sr.HardDelete)), []int{1})
	refused(errorOf(reader.SubjectVersions(withDeletions, subject)), sr.ErrSubjectNotFound)
}

func mode(results []sr.ModeResult) sr.Mode { return must(results[0].Mode, results[0].Err) }

func modes() {
	subject := prefix + "-modes"
	equal("the global mode", mode(reader.Mode(ctx)), sr.ModeReadWrite)
	mode(writer.SetMode(ctx, sr.ModeImport, subject))
	given := must(writer.CreateSchemaWithIDAndVersion(ctx, subject, record(`,{"name":"imported","type":"int"}`), 5000, 7))
	equal("id and version", []int{given.ID, given.Version}, []int{5000, 7})
	mode(writer.SetMode(ctx, sr.ModeReadOnly, subject))
	refused(errorOf(reader.CreateSchema(ctx, subject, first)), sr.ErrOperationNotPermitted)
	equal("reset", mode(writer.ResetMode(ctx, subject)), sr.ModeReadOnly)
	next := must(writer.CreateSchema(ctx, subject, record(`,{"name":"later","type":"int","default":0}`)))
	equal("the next id and version", []any{next.ID > 5000, next.Version}, []any{true, 8})
}

func check(name string, run func()) report.Check {
	return report.Check{Name: name, Run: func() error { run(); return nil }}
}

func main() {
	report.Run([]report.Check{
		check("avro", avro.roundTrip), check("json", jsonSchema.roundTrip), check("protobuf", protobuf.roundTrip),
		check("guid", guid), check("consume", consume), check("produce", produce), check("look_up", lookUp),
		check("evolution", evolution), check("listing", listing), check("configs", configs), check("deletion", deletion),
		check("modes", modes),
	})
}
