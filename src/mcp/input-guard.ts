/**
 * Checks each line of standard input before the MCP package parses it. The package would round large integers silently, build
 * arbitrarily deep values, and end the session at an oversized message.
 */
import { Transform } from 'node:stream';
import { parseJson } from '../lib/parse/json.ts';
import { fieldOf } from '../lib/parse/parsed.ts';

export const MESSAGE_BYTES_MAX = 4_194_304;
/** Leaves space for the envelope around a value of the maximum depth. */
const DEPTH_MAX = 64;
/** Bytes kept from each end of a refused message, to find its id. */
const EDGE_BYTES = 256;
const INVALID_REQUEST = -32_600;
const NEWLINE = 10;

const id = String.raw`"id"\s*:\s*(-?(?:0|[1-9]\d{0,14})|"[\w .:-]*")\s*`;
const other = String.raw`\s*"(?:jsonrpc|method)"\s*:\s*"[^"]*"\s*`;
const leadingId = new RegExp(String.raw`^\s*\{(?:${other},)*\s*${id},`);
const trailingId = new RegExp(String.raw`${id}(?:,${other})*\}\s*$`);

export interface Refused {
  readonly jsonrpc: '2.0';
  readonly id?: string | number;
  readonly error: { readonly code: number; readonly message: string };
}

/** Passes acceptable lines on, and gives `refuse` the JSON-RPC error for each other one. */
export function inputGuard(refuse: (reply: Refused) => void): Transform {
  let parts: Buffer[] = [];
  let bytes = 0;
  const take = (part: Buffer): void => {
    bytes += part.length;
    parts.push(part);
    if (bytes <= MESSAGE_BYTES_MAX) return;
    const kept = Buffer.concat(parts);
    if (kept.length > 2 * EDGE_BYTES) parts = [kept.subarray(0, EDGE_BYTES), kept.subarray(-EDGE_BYTES)];
  };
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      let start = 0;
      for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, start)) {
        take(chunk.subarray(start, end + 1));
        const line = Buffer.concat(parts);
        const message = problemOf(line, bytes);
        if (message === null) this.push(line);
        else refuse({ jsonrpc: '2.0', ...idOf(line), error: { code: INVALID_REQUEST, message } });
        [parts, bytes, start] = [[], 0, end + 1];
      }
      take(chunk.subarray(start));
      done();
    },
  });
}

function problemOf(line: Buffer, bytes: number): string | null {
  if (bytes > MESSAGE_BYTES_MAX)
    return `TOO_LARGE: the message has ${bytes} bytes; the limit is ${MESSAGE_BYTES_MAX}`;
  const parsed = parseJson(line.toString(), { depthMax: DEPTH_MAX });
  // Syntax errors have no path, and are left to the MCP package.
  return parsed.ok || parsed.path === undefined
    ? null
    : `INVALID: ${fieldOf('message', parsed)} ${parsed.message}`;
}

function idOf(line: Buffer): Pick<Refused, 'id'> {
  const found =
    leadingId.exec(line.subarray(0, EDGE_BYTES).toString()) ??
    trailingId.exec(line.subarray(-EDGE_BYTES).toString());
  return found?.[1] === undefined ? {} : { id: JSON.parse(found[1]) as string | number };
}
