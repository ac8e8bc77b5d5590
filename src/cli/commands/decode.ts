/**
 * `conclave decode`: a filter that shows any message of Conclave's as JSON, as in
 * `nats sub --translate 'conclave decode' 'conclave.>'`. Input of several JSON lines is decoded line by line.
 */
import type { Command } from 'commander';
import { fileBytesMax, readBytes, STANDARD_INPUT, textIn, type InputFile } from '../../files/read-file.ts';
import { parseJson as checkJson } from '../../lib/parse/json.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { parseJson } from '../../wire/encoding/json.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { jsonBlock } from '../output/styled.ts';
import { printAnswer, printExact } from '../output/terminal.ts';

export function addDecode(program: Command): void {
  program
    .command('decode')
    .description('print a JSON or MessagePack message from standard input as readable JSON')
    .addHelpText(
      'after',
      '\nWith encryptionKeys, it also opens a sealed message. It cannot check who sealed it.',
    )
    .action(decode);
}

const source: InputFile = { field: 'input', path: STANDARD_INPUT, bytesMax: fileBytesMax.value };

async function decode(_options: object, command: Command): Promise<void> {
  const { isJson } = sharedOptionsOf(command);
  const { unsealedInput } = await import('../encryption/unsealed-input.ts');
  for (const value of await valuesIn(await unsealedInput(readBytes(source), command))) {
    if (isJson) printExact(`${JSON.stringify(value, readable)}\n`);
    else printAnswer(false, value, () => jsonBlock(value, readable));
  }
}

async function valuesIn(input: Buffer): Promise<unknown[]> {
  if (input.length === 0) return [{}];
  const codec = await import('../../wire/encoding/codec.ts');
  if (codec.formatOf(input, {}) === 'json') return jsonValuesIn(textIn(source, input));
  try {
    return [codec.decodeShown(input)];
  } catch (error) {
    throw invalidField(
      'input',
      `must be a message in JSON or MessagePack (${input.length} bytes were read)`,
      error,
    );
  }
}

/** One value, or one on each line. */
function jsonValuesIn(text: string): unknown[] {
  const lines = text.split('\n');
  const first = lines.find((line) => line.trim() !== '') ?? '';
  const checked = checkJson(first);
  // Only a syntax error has no path. Large integers and deep values are shown.
  if (!checked.ok && checked.path === undefined) return [parsed(text, 1)];
  return lines.flatMap((line, index) => (line.trim() === '' ? [] : [parsed(line, index + 1)]));
}

function parsed(text: string, firstLine: number): unknown {
  try {
    return parseJson(text);
  } catch (error) {
    const checked = checkJson(text, { firstLine });
    throw invalidField('input', checked.ok ? 'is not valid JSON' : checked.message, error);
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
