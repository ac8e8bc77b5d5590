/** Variables, files and requests as people write them: each gives the value of clean input, or an error that names the cause. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { handlersOfModule } from '../../../src/cli/agent/handler-module.ts';
import { submitLines } from '../../../src/cli/commands/submit-lines.ts';
import { configurationOf } from '../../../src/cli/config/configuration.ts';
import { keyAt, type KeyPath } from '../../../src/cli/config/keys.ts';
import { readLayers } from '../../../src/cli/config/layers.ts';
import { json, readJson } from '../../../src/cli/input/json-input.ts';
import { list, name, recordId } from '../../../src/cli/input/values.ts';
import { ConclaveError } from '../../../src/domain/base/errors.ts';
import { chunkDecoder } from '../../../src/files/decode-text.ts';
import { tokensFrom } from '../../../src/http/access/tokens.ts';
import { whenOf } from '../../../src/http/schemas/moment-query.ts';
import { parseBody, parseParameters } from '../../../src/http/schemas/request-text.ts';
import type { TaskHandle, TaskInput } from '../../../src/index.ts';
import { serverUrls } from '../../../src/nats/connection/server-urls.ts';

const folder = mkdtempSync(join(tmpdir(), 'conclave-user-input-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
afterEach(() => vi.unstubAllEnvs());

function file(base: string, content: string | Uint8Array) {
  writeFileSync(join(folder, base), content);
  return join(folder, base);
}

async function configured(content: string | Uint8Array, variables: Record<string, string> = {}) {
  for (const [variable, value] of Object.entries(variables)) vi.stubEnv(variable, value);
  const line = {
    values: new Map(),
    sets: [],
    file: file('c.yaml', content),
    hasContext: false,
    hasLogin: true,
  };
  return configurationOf(await readLayers(line), line);
}

describe('the configuration file', () => {
  test.each<[string | Buffer, KeyPath, unknown]>([
    ['timeoutMs: 5s', 'timeoutMs', 5_000],
    ['timeoutMs: "5000"', 'timeoutMs', 5_000],
    ['agent:\n  capabilities: gpu', 'agent.capabilities', ['gpu']],
    ['agent: { electable: No, id: 007 }', 'agent.id', '007'],
    ['agent: { labels: { version: 1.10 } }', 'agent.labels', { version: '1.10' }],
    ['agent: { ledgerBytesMax: 2GiB }', 'agent.ledgerBytesMax', 2 ** 31],
    ['settings: { quorum: 60% }', 'settings.quorum', 0.6],
    ['nats:\n  user: ${LOGIN}\n  password: $${A}${UNSET_ONE:-b}', 'nats.user', 'ada'],
    ['nats:\n  user: ${LOGIN}\n  password: $${A}${UNSET_ONE:-b}', 'nats.password', '${A}b'],
    [
      'agent:\n  run:\n    a: sh -c "echo ${CONCLAVE_TASK_ID}"',
      'agent.run',
      { a: 'sh -c "echo ${CONCLAVE_TASK_ID}"' },
    ],
    [Buffer.from('\ufefffleet: a\r\nlogLevel: INFO\r\n'), 'logLevel', 'info'],
  ])('%j sets %s', async (content, path, value) => {
    expect((await configured(content, { LOGIN: 'ada' })).value(path)).toEqual(value);
  });

  test.each([
    [
      'settings:\n  endedTasksMax: 50.000',
      /endedTasksMax is ambiguous: "50.000" can mean 50000 or 50.*c.yaml:2/,
    ],
    ['nats:\n  user: ${UNSET_ONE}', /nats.user uses the variable UNSET_ONE, which is unset.*c.yaml:2/],
    [
      'nats:\n  user: ada\n  password: 123456',
      /password must be a string, .*number; put it in quotes \(.*c.yaml:3/,
    ],
    ['nats:\n  user: ada\n  password: *123456', /alias; put the value in quotes/],
    ['nats:\n  user: ada\n  password: !123456 x', /line 3: a value that starts with ! needs quotes/],
    ['fleet:\u00a0a\nlogLevel: info', /line 1: it has a no-break space/],
    ['// note\n{}', /starts with a \/\/ comment/],
    ['agent.id: a\nagent: { id: b }', /agent.id is set twice/],
    [`#${' '.repeat(2 ** 18)}`, /larger than the limit of 256KiB/],
  ])('reports invalid file %#', async (content, message) => {
    const error = await configured(content).catch(String);
    expect(error).toMatch(message);
    expect(error).not.toContain('123456');
  });
});

describe('variables', () => {
  test.each<[string, string, KeyPath, unknown]>([
    ['CONCLAVE_AGENT_ELECTABLE', 'False', 'agent.electable', false],
    ['CONCLAVE_LOG', 'INFO', 'logLevel', 'info'],
    ['CONCLAVE_FLEET', 'prod\r', 'fleet', 'prod'],
    ['NATS_TOKEN', 'secret\r', 'nats.token', 'secret'],
    ['CONCLAVE_AGENT_SLOTS', '"4"\r', 'agent.slots', 4],
    ['CONCLAVE_SETTINGS_ENDED_TASKS_MS', '1.5h', 'settings.endedTasksMs', 5_400_000],
    ['CONCLAVE_AGENT_LABELS', 'a=1,2, b=3', 'agent.labels', { a: '1,2', b: '3' }],
    ['CONCLAVE_AGENT_RUN', 'scan=./scan.sh --opt a=1,b=2', 'agent.run', { scan: './scan.sh --opt a=1,b=2' }],
    ['CONCLAVE_AGENT_RUN', 'a=python3 a.py,b=cat', 'agent.run', { a: 'python3 a.py', b: 'cat' }],
    ['CONCLAVE_AGENT_RUN', 'a=./a "x=y,z=w",b=./b', 'agent.run', { a: './a "x=y,z=w"', b: './b' }],
    [
      'CONCLAVE_AGENT_RUN',
      'a=node x.js --mode=fast,b=node y.js',
      'agent.run',
      { a: 'node x.js --mode=fast', b: 'node y.js' },
    ],
    ['CONCLAVE_AGENT_RUN', 'a=./a x=y,*=cat', 'agent.run', { a: './a x=y', '*': 'cat' }],
  ])('parses %s=%j', async (variable, text, path, value) => {
    expect((await configured('fleet: default', { [variable]: text })).value(path)).toEqual(value);
  });

  test('an ambiguous number is refused, and the error names the variable', async () => {
    await expect(
      configured('fleet: default', { CONCLAVE_SETTINGS_ENDED_TASKS_MAX: '50.000' }),
    ).rejects.toThrow(/is ambiguous.*CONCLAVE_SETTINGS_ENDED_TASKS_MAX/);
  });

  test('a quoted password is kept, with a warning', async () => {
    const configuration = await configured('fleet: default', { NATS_USER: 'a', NATS_PASSWORD: '"7up"' });
    expect(configuration.value('nats.password')).toBe('"7up"');
    expect(configuration.warnings).toEqual([expect.stringContaining('NATS_PASSWORD is enclosed in quotes')]);
  });
});

describe('a delimiter in a password', () => {
  test('is written as %2C', () => {
    expect(serverUrls('nats://ada:se%2Ccret@a:1,nats://b')).toMatchObject({
      servers: ['nats://a:1', 'nats://b'],
      login: { pass: 'se,cret' },
    });
  });

  test.each(['ada:se,cret@a:1', 'ada:4222,b@a', 'to,ken@a', 'ada:12/b@a', 'ada:12#b@a', 'ada:12?b@a'])(
    'nats://%s is refused',
    (rest) => {
      expect(() => serverUrls(`nats://${rest}`)).toThrow(expect.objectContaining({ code: 'INVALID' }));
    },
  );

  test('never puts part of it in an address or an error', async () => {
    const password = fc.string({
      unit: fc.constantFrom('Q', 'Q', '9', ',', '@', ':', '/', '?', '#', ' '),
      maxLength: 8,
    });
    const check = (text: string) => {
      let shown;
      try {
        shown = serverUrls(
          keyAt('servers').shape.parse('servers')(`nats://ada:${text}@host:4222`) as string[],
        ).servers;
      } catch (error) {
        shown = error;
      }
      expect(String(shown)).not.toMatch(/[Q9]/);
    };
    await fc.assert(fc.property(password, check), { numRuns: 1_000 });
    expect(() => name('fleet')('nats://ada:se cret@host')).toThrow('not "nats://***@host"');
  });
});

describe('flags and files', () => {
  test('parses lists and ids', () => {
    expect(list(name('capability'))('gpu,linux', ['arm'])).toEqual(['arm', 'gpu', 'linux']);
    expect(recordId('id')('01k5abcdefghjkmnpqrstvwxyz')).toBe('01K5ABCDEFGHJKMNPQRSTVWXYZ');
  });

  test('scopes in a token file may have any letter case', () => {
    const entry = { name: 'ci', sha256: 'a'.repeat(64) };
    expect(tokensFrom({ tokens: [{ ...entry, scopes: ['Read '] }] })).toEqual([
      { ...entry, scopes: ['read'] },
    ]);
  });

  test('JSON errors name cause, file and line', () => {
    const payload = (content: string | Buffer) => () => json('payload')(`@${file('p.json', content)}`);
    expect(payload('\ufeff{"a":"é"}\r\n')()).toEqual({ a: 'é' });
    for (const bytes of [
      Buffer.from('"José"', 'latin1'),
      Buffer.from('\ufeff"a"', 'utf16le'),
      Buffer.from('"a"', 'utf16le'),
      Buffer.from('"a"', 'utf16le').swap16(),
    ])
      expect(payload(bytes)).toThrow(/p.json, .*save it as UTF-8/);
    expect(payload('{"id":1234567890123456789}')).toThrow('payload.id is the integer 1234567890123456789');
    expect(payload('{"a":1}\n{"a":2}\n')).toThrow('use --jsonl');
    const path = file('t.json', '{"tokens":[\n{},\n]}');
    expect(() => readJson({ field: 'tokens', path, bytesMax: 99 })).toThrow(/t.json, .*line 3, column 1/);
  });

  test('an endless device is refused at the limit', () => {
    expect(() => readJson({ field: 'tokens', path: '/dev/zero', bytesMax: 99 })).toThrow(
      expect.objectContaining({ code: 'TOO_LARGE' }),
    );
  });

  test('text is decoded alike with every line end, wherever the chunks end', async () => {
    const text = fc
      .string({ unit: fc.constantFrom('a', 'é', '😀', '\ufffd', '\n') })
      .map((rest) => `{${rest}`);
    const form = fc.record({
      mark: fc.constantFrom('', '\ufeff'),
      end: fc.constantFrom('\n', '\r\n', '\r'),
    });
    const check = (clean: string, { mark, end }: { mark: string; end: string }, size: number) => {
      const bytes = Buffer.from(mark + clean.replaceAll('\n', end));
      const decode = chunkDecoder();
      let read = '';
      for (let at = 0; at < bytes.length; at += size) read += decode(bytes.subarray(at, at + size), false);
      expect(read + decode(new Uint8Array(0), true)).toBe(clean);
    };
    await fc.assert(fc.property(text, form, fc.integer({ min: 1, max: 9 }), check));
  });

  test.each([
    ['h.cjs', 'module.exports = { tasks: { c: () => 1 } };'],
    ['h.mjs', 'export default { tasks: { c: () => 1 } };'],
  ])('parses --module %s', async (base, source) => {
    expect(Object.keys((await handlersOfModule(file(base, source))).tasks)).toEqual(['c']);
  });

  test('refuses a --module that has loaded another release, also with bare handlers', async () => {
    const bare = 'export const tasks = { c: () => 1 };';
    const [alone, mixed] = [file('alone.mjs', bare), file('mixed.mjs', `import 'conclave'; ${bare}`)];
    const copy = join(dirname(mixed), 'node_modules/conclave');
    mkdirSync(copy, { recursive: true });
    writeFileSync(join(copy, 'index.js'), "exports.VERSION = '0.10.0';");
    await handlersOfModule(alone);
    await expect(handlersOfModule(mixed)).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field: 'module', message: expect.stringContaining('0.10.0') }],
    });
  });
});

describe('HTTP', () => {
  const schema = {
    properties: { at: { type: 'integer' }, step_ms: { type: 'integer' }, wait: { type: 'boolean' } },
  } as const;

  test('parses parameters', () => {
    expect(() => parseParameters(schema, { at: '1.000' })).toThrow('at is ambiguous');
    expect(parseParameters(schema, { step_ms: '5m', wait: 'True', task_id: 'a'.repeat(26) })).toEqual({
      step_ms: 300_000,
      wait: true,
      task_id: 'A'.repeat(26),
    });
  });

  test('parses times', () => {
    for (const time of ['2026-03-01T12:00', '1772366400'])
      expect(whenOf({ time })).toEqual({ time: Date.UTC(2026, 2, 1, 12) });
    expect(() => whenOf({ time: '2026-02-30' })).toThrow('28 days');
    expect(() => whenOf({ time: '2026-03-01T13:00:00 01:00' })).toThrow('%2B');
  });

  test.each([
    ['{"payload":{"id":1234567890123456789}}', 'payload.id is the integer'],
    ['{"type":"a",}', 'body is not valid JSON: line 1, column 13'],
    ['['.repeat(4e5), 'the limit is 32 levels'],
  ])('parses request body %#', (body, message) => {
    expect(() => parseBody(Buffer.from(body))).toThrow(message);
  });
});

describe('JSON Lines', () => {
  /** Submits to a fleet that fails every batch with the payload "bad". */
  async function submitted(content: string, failure = new ConclaveError('TOO_LARGE', 'too large')) {
    const stored: TaskInput[] = [];
    const submitMany = async (tasks: readonly TaskInput[]) => {
      if (tasks.some(({ payload }) => payload === 'bad')) throw failure;
      return tasks.map((task) => ({ id: String(stored.push(task)) }) as TaskHandle);
    };
    const error = await submitLines({
      fleet: { submitMany } as never,
      path: file('b.jsonl', content),
      task: { type: 't', idempotencyKey: 'k' },
      interrupted: new Promise(() => undefined),
      onStored: () => undefined,
    }).catch(String);
    return { stored: stored.map(({ payload, idempotencyKey }) => [payload, idempotencyKey]), error };
  }

  test('each line is a task with a key of its own', async () => {
    expect(await submitted('{"a":1}\r\n\r\n2')).toEqual({
      stored: [
        [{ a: 1 }, 'k:1'],
        [2, 'k:3'],
      ],
    });
  });

  test('a malformed file stores nothing', async () => {
    expect(await submitted(`${'1\n'.repeat(2_000)}{\n`)).toEqual({
      stored: [],
      error: expect.stringMatching(/line 2001, .*no task was stored/),
    });
  });

  test('a refused line is named, and all before it are stored', async () => {
    const { stored, error } = await submitted('1\n2\n3\n"bad"\n5\n');
    expect(stored).toHaveLength(3);
    expect(error).toContain(
      'line 4: too large; stored: 3 tasks, up to line 3; not stored: everything after line 3',
    );
  });

  test('a batch without a reply is reported as unknown', async () => {
    const { error } = await submitted(
      `${'1\n'.repeat(1_001)}"bad"\n`,
      new ConclaveError('TIMEOUT', 'no reply'),
    );
    expect(error).toContain(
      'stored: 1000 tasks, up to line 1000; lines 1001 to 1002 may have been stored too',
    );
  });
});
