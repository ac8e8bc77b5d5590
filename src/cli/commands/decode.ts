/**
 * `conclave decode`: a filter that shows any message of Conclave's as JSON, as in
 * `nats sub --translate 'conclave decode' 'conclave.>'`. Input of several JSON lines is decoded line by line.
 */
import type { Command } from 'commander';
import { fileBytesMax, readBytes, STANDARD_INPUT } from '../../files/read-file.ts';
import { truncated } from '../../lib/cut-text.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { parseJson } from '../../wire/encoding/json.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { jsonBlock } from '../output/styled.ts';
import { printAnswer, printExact } from '../output/terminal.ts';

export function addDecode(program: Command): void {
  program
    .command('decode')
    .description('print a JSON or MessagePack message from standard input as readable JSON')
    .action(decode);
}

async function decode(_options: object, command: Command): Promise<void> {
  const { isJson } = sharedOptionsOf(command);
  const input = readBytes({ field: 'input', path: STANDARD_INPUT, bytesMax: fileBytesMax.value });
  for (const value of await valuesIn(input)) {
    if (isJson) printExact(`${JSON.stringify(value, readable)}\n`);
    else printAnswer(false, value, () => jsonBlock(value, readable));
  }
}

async function valuesIn(input: Buffer): Promise<unknown[]> {
  if (input.length === 0) return [{}];
  const codec = await import('../../wire/encoding/codec.ts');
  const format = codec.formatOf(input, {});
  try {
    return [format === 'json' ? parseJson(input.toString('utf8')) : codec.decodeShown(input)];
  } catch (error) {
    const lines = input
      .toString('utf8')
      .split('\n')
      .filter((line) => line.trim() !== '');
    if (format === 'json' && lines.length > 1) return lines.map((line) => parsed(line));
    throw invalidField(
      'input',
      `must be a message in JSON or MessagePack (${input.length} bytes were read)`,
      error,
    );
  }
}

function parsed(line: string): unknown {
  try {
    return parseJson(line);
  } catch (error) {
    throw invalidField('input', `has a line that is not JSON: ${truncated(line, 60)}`, error);
  }
}

/** Shows bytes as base64 and bigints as strings, since JSON has neither. */
function readable(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (!isBytes(value)) return value;
  return { base64: Buffer.from(value instanceof Uint8Array ? value : value.data).toString('base64') };
}

/** A Buffer arrives here already turned into `{type: 'Buffer', data: […]}` by its own toJSON. */
function isBytes(value: unknown): value is Uint8Array | { readonly data: readonly number[] } {
  if (value instanceof Uint8Array) return true;
  return (
    typeof value === 'object' &&
    value !== null &&
    'type' in value &&
    value.type === 'Buffer' &&
    'data' in value
  );
}
