// Runs franz-go's schema registry client through the life of a subject, in each format.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/sr"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	client := must(sr.NewClient(sr.URLs(os.Args[1])))
	for _, schema := range []sr.Schema{
		{Type: sr.TypeAvro, Schema: `{"type":"array","items":"long"}`},
		{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Go { int64 n = 1; }`},
		{Type: sr.TypeJSON, Schema: `{"type":"array"}`},
	} {
		subject := "go/" + schema.Type.String()
		must(0, client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject)[0].Err)
		created := must(client.CreateSchema(ctx, subject, schema))
		found := must(client.LookupSchema(ctx, subject, schema))
		read := must(client.SchemaByID(ctx, created.ID))
		check := must(client.CheckCompatibility(ctx, subject, -1, sr.Schema{Schema: `"int"`}))
		level := client.Compatibility(ctx, subject)[0].Level
		must(client.DeleteSubject(ctx, subject, sr.SoftDelete))
		deleted := must(client.DeleteSubject(ctx, subject, sr.HardDelete))
		fmt.Println(read.Type, found.ID == created.ID, read.Schema == schema.Schema, check.Is, level, deleted)
	}
	must(0, client.SetMode(ctx, sr.ModeImport, "imported")[0].Err)
	imported := must(client.CreateSchemaWithIDAndVersion(ctx, "imported", sr.Schema{Schema: `"bytes"`}, 9000, 4))
	fmt.Println(imported.ID, imported.Version)
}
