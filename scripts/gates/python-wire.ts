/**
 * Prints the messages of the Python worker, with their types. Unlike the output of protoc, they need no Python to generate, and work with
 * any version of the protobuf library that an application has.
 */
import { execFileSync } from "node:child_process";

import { createFileRegistry, fromBinary, ScalarType } from "@bufbuild/protobuf";
import type { DescField, DescMessage } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";

const METHODS = [
  "WorkerService.Connect",
  "WorkerService.RenewLease",
  "WorkerService.LoadJobCheckpoint",
  "WorkerService.SaveJobCheckpoint",
  "ValueService",
  // For `batonq workflows check`.
  "DeploymentService.Check",
  "RunService.ListRecords",
  // For `embed_baton` with a separate server.
  "ServerService.List",
  // For the relay of the outbox.
  ...["JobService.Recover", "JobService.ReleaseReceipts", "JobService.GetOrderKeys"],
  ...["RunService.StartUnique", "RunService.Signal", "RunService.Send"],
  "AppEventService.Emit",
];

const image = execFileSync(process.execPath, [
  "node_modules/@bufbuild/buf/bin/buf",
  ..."build proto --as-file-descriptor-set --exclude-source-info --output -".split(" "),
  ...METHODS.map((method) => `--type=baton.v1.${method}`),
]);
const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, image));
const messages = [...registry].filter((type) => type.kind === "message");

process.stdout.write(`# Code generated from proto/ by npm run gen. DO NOT EDIT.
from __future__ import annotations

from base64 import b64decode
from typing import TYPE_CHECKING

from google.protobuf.descriptor_pb2 import FileDescriptorSet
from google.protobuf.message_factory import GetMessages

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, MutableMapping, MutableSequence

    from google.protobuf.message import Message

${messages.map(declaration).join("\n")}
else:
    _FILES = FileDescriptorSet.FromString(b64decode("${image.toString("base64")}"))
    globals().update({made.__name__: made for made in GetMessages(_FILES.file).values()})
`);

function declaration({ name, fields }: DescMessage): string {
  const members = fields.map((field) => `        ${field.name}: ${typeOf(field, true)}\n`);
  const keywords = fields.map((field) => `, ${field.name}: ${typeOf(field, false)} | None = ...`);
  const parameters = fields.length === 0 ? "" : `, *${keywords.join("")}`;
  return `    class ${name}(Message):\n${members.join("")}        def __init__(self${parameters}) -> None: ...\n`;
}

function typeOf(field: DescField, isMember: boolean): string {
  const item = field.message?.name ?? scalarOf(field.scalar);
  if (field.fieldKind === "list") return `${isMember ? "MutableSequence" : "Iterable"}[${item}]`;
  return field.fieldKind === "map" ? `${isMember ? "Mutable" : ""}Mapping[str, ${item}]` : item;
}

function scalarOf(scalar: ScalarType | undefined): string {
  if (scalar === ScalarType.STRING) return "str";
  if (scalar === ScalarType.BYTES) return "bytes";
  if (scalar === ScalarType.BOOL) return "bool";
  return scalar === ScalarType.DOUBLE || scalar === ScalarType.FLOAT ? "float" : "int";
}
