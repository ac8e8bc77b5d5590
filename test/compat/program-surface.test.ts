/**
 * Every name that a release offered still exists. The files `surface-*.json` were recorded from builds of those releases: add one
 * for each new release, and never remove a name.
 */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import * as ai from '../../src/ai/index.ts';
import * as browser from '../../src/browser/index.ts';
import { programOf } from '../../src/cli/command-line.ts';
import { keyPaths } from '../../src/cli/config/keys.ts';
import eslint from '../../src/eslint/index.ts';
import * as conclave from '../../src/index.ts';
import * as machines from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import * as testing from '../../src/simulation/index.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const kinds = [
  'exports',
  'testing',
  'machines',
  'ai',
  'browser',
  'lintRules',
  'types',
  'fleet',
  'agent',
  'settings',
  'errors',
  'keys',
  'routes',
  'metrics',
  'subjects',
] as const;
type Kind = (typeof kinds)[number];
/** Each text is a list of names, separated by spaces. */
type Surface = Partial<Record<Kind, string>> & {
  readonly sharedFlags: string;
  readonly commands: Record<string, string>;
};

const server = withServer();
const { stranger } = withFleets(server);
let offered: Record<Kind, readonly string[]>;
let agent: conclave.Agent;
let http: conclave.HttpServer;

beforeAll(async () => {
  const at = { servers: server().url, log: silentLog };
  agent = await conclave.joinFleet({ ...at, id: 'ada', handleSignals: false });
  http = await conclave.startHttpServer({ ...at, port: 0 });
  const { paths } = (await (await fetch(`${http.url}/openapi.json`)).json()) as {
    paths: Record<string, object>;
  };
  const metrics = await (await fetch(`${http.url}/metrics`)).text();
  const info = await (
    await stranger()
  ).request('$SRV.INFO.conclave-api-default', '', { timeout: PATIENCE_MS });
  offered = {
    exports: Object.keys(conclave),
    testing: Object.keys(testing),
    machines: Object.keys(machines),
    ai: Object.keys(ai),
    browser: Object.keys(browser),
    lintRules: Object.keys(eslint.rules),
    types: [
      ...exportedBy('index.ts'),
      ...exportedBy('simulation/index.ts').map((name) => `testing:${name}`),
      ...['machines', 'ai', 'browser'].flatMap((entry) =>
        exportedBy(`${entry}/index.ts`).map((name) => `${entry}:${name}`),
      ),
    ],
    fleet: Object.getOwnPropertyNames(conclave.Fleet.prototype),
    agent: Object.getOwnPropertyNames(conclave.Agent.prototype),
    settings: Object.keys(conclave.defaultSettings).filter((name) =>
      keyPaths.some((key) => key === `settings.${name}`),
    ),
    errors: Object.keys(conclave.errorKinds),
    keys: keyPaths,
    routes: Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()}:${path}`),
    ),
    metrics: [...metrics.matchAll(/^# TYPE (\S+) (\S+)/gm)].map((match) => match.slice(1).join(':')),
    subjects: info.json<{ endpoints: { subject: string }[] }>().endpoints.map(({ subject }) => subject),
  };
});

afterAll(async () => {
  await http.close();
  await agent.leave();
});

/** Reads the text of an entry point, because types do not exist at run time. */
function exportedBy(entryPoint: string): string[] {
  const text = readFileSync(new URL(`../../src/${entryPoint}`, import.meta.url), 'utf8');
  const lists = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].map(([, list = '']) => list);
  return lists.flatMap((list) => list.match(/\w+(?=\s*(?:,|$))/g) ?? []);
}

function missing(names: string, present: readonly (string | undefined)[]): string[] {
  return names.split(' ').filter((name) => name !== '' && !present.includes(name));
}

describe.each(['0-1', '0-2', '0-3', '0-4', '0-5', '0-6', '0-7', '0-8'])('release %s', (release) => {
  const surface = JSON.parse(
    readFileSync(new URL(`surface-${release}.json`, import.meta.url), 'utf8'),
  ) as Surface;

  test.each(kinds.filter((kind) => kind in surface))('%s', (kind) => {
    expect(missing(surface[kind] ?? '', offered[kind])).toEqual([]);
  });

  test('keeps its commands and their flags', () => {
    const { commands } = programOf(false);
    expect(
      missing(
        Object.keys(surface.commands).join(' '),
        commands.map((each) => each.name()),
      ),
    ).toEqual([]);
    for (const command of commands) {
      const own = surface.commands[command.name()];
      if (own === undefined) continue;
      const flags = command.options.flatMap(({ long, short }) => [long, short]);
      expect.soft(missing(`${own} ${surface.sharedFlags}`, flags), command.name()).toEqual([]);
    }
  });
});
