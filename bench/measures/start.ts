/** Measures an agent's startup time and memory, compared with a process that only connects to NATS. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startBareProcess } from '../contestants/bare.ts';
import { startAgent, type Usage } from '../agent-pool.ts';
import { ask, endProcess } from '../processes.ts';
import { sharesOf, type Share } from '../report/profile.ts';
import { inTurns } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';
import { because, sharesText } from './reasons.ts';

interface Address {
  readonly servers: string;
  readonly fleet: string;
}

interface Started {
  readonly seconds: number;
  readonly megabytes: number;
}

/** `fleet` must have a leader. */
export async function startsOf(
  address: Address,
  { rounds }: { readonly rounds: number },
): Promise<readonly Finding[]> {
  let latest = 0;
  const ours = async (): Promise<Started> => {
    latest += 1;
    const startedAt = performance.now();
    const agent = await startAgent({ ...address, id: `late_${latest}` });
    const seconds = (performance.now() - startedAt) / 1_000;
    const { residentBytes } = await ask<Usage>(agent, 'usage');
    await endProcess(agent);
    return { seconds, megabytes: residentBytes / 1e6 };
  };
  const limit = async (): Promise<Started> => {
    const startedAt = performance.now();
    const child = await startBareProcess(address.servers, rounds);
    const seconds = (performance.now() - startedAt) / 1_000;
    await endProcess(child);
    return { seconds, megabytes: NaN };
  };
  const found = await inTurns(
    rounds,
    new Map([
      ['ours', ours],
      ['limit', limit],
    ]),
  );
  const of = (side: string, what: keyof Started): readonly number[] =>
    (found.get(side) ?? []).map((each) => each[what]);
  const findings = [
    findingOf({
      measure: 'an agent from its start until it has joined',
      unit: 's',
      ours: of('ours', 'seconds'),
      limit: of('limit', 'seconds'),
      target: { of: 'ours', is: 'at most', value: 0.5 },
    }),
    findingOf({
      measure: 'memory of an agent that has joined',
      unit: 'MB',
      ours: of('ours', 'megabytes'),
      target: { of: 'ours', is: 'at most', value: 80 },
    }),
  ];
  const profile = await profileOfStart(address);
  return findings.map((finding) => because(finding, [`the start of an agent: ${sharesText(profile)}`]));
}

async function profileOfStart(address: Address): Promise<readonly Share[]> {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-bench-profile-'));
  await endProcess(
    await startAgent({ ...address, id: 'profiled' }, ['--cpu-prof', `--cpu-prof-dir=${folder}`]),
  );
  const [file = ''] = readdirSync(folder);
  const shares = sharesOf(JSON.parse(readFileSync(join(folder, file), 'utf8')) as Profiler.Profile);
  rmSync(folder, { recursive: true });
  return shares;
}
