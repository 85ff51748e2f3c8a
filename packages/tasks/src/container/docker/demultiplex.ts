import { finished } from "node:stream/promises";

import type { ContainerOutput } from "../container-output.ts";

const HEADER_BYTES = 8;
const STDOUT = 1;

/**
 * Splits an attached stream into stdout and stderr. A frame has its stream in byte 0 and its length in bytes 4 to 7.
 * dockerode's `demuxStream` recurses and copies its buffer for each frame, so many short lines overflow its stack.
 */
export async function demultiplex(
  stream: NodeJS.ReadableStream,
  output: Pick<ContainerOutput, "write">,
): Promise<void> {
  const header = Buffer.alloc(HEADER_BYTES);
  let headerBytes = 0;
  let frameBytesLeft = 0;
  stream.on("data", (chunk: Buffer) => {
    let rest = chunk;
    while (rest.length > 0) {
      if (frameBytesLeft > 0) {
        const part = rest.subarray(0, frameBytesLeft);
        output.write(header[0] === STDOUT ? "stdout" : "stderr", part);
        frameBytesLeft -= part.length;
        rest = rest.subarray(part.length);
      } else {
        const copied = rest.copy(header, headerBytes);
        headerBytes = (headerBytes + copied) % HEADER_BYTES;
        if (headerBytes === 0) frameBytesLeft = header.readUInt32BE(4);
        rest = rest.subarray(copied);
      }
    }
    free(chunk);
  });
  await finished(stream, { writable: false });
}

/** V8 lets 60 MiB of dead chunks pile up before it collects them. One that shares its memory is left alone. */
function free({ buffer, length }: Buffer): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0);
}
