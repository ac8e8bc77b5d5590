/** Finds a fleet's bottlenecks: each process's CPU time per task, and the functions that use it. */
import type { Conclave, Costs } from '../contestants/conclave.ts';
import type { Share } from '../report/profile.ts';
import type { Finding } from './finding.ts';

/** `run` is measured twice, with a profile and without. It returns how many tasks it did. */
export async function withReasons(
  findings: readonly Finding[],
  ours: Conclave,
  run: () => Promise<number>,
): Promise<readonly Finding[]> {
  if (findings.every(({ result }) => result.reached !== false)) return findings;
  const before = await ours.costs();
  const tasks = await run();
  const costs = costsText(before, await ours.costs(), tasks);
  const shares = await ours.profiled(run);
  const reasons = [costs, ...Object.entries(shares).map(([who, of]) => `${who}: ${sharesText(of)}`)];
  return findings.map((finding) => because(finding, reasons));
}

/** Adds the reasons only if the target is missed. */
export function because(finding: Finding, reasons: readonly string[]): Finding {
  return finding.result.reached === false ? { ...finding, reasons } : finding;
}

export function sharesText(shares: readonly Share[]): string {
  return shares.map(({ name, share }) => `\`${name}\` ${Math.round(share * 100)} %`).join(', ');
}

function costsText(before: Costs, after: Costs, tasks: number): string {
  const each = (name: keyof Costs): string => {
    const [from, to] = [before[name], after[name]];
    return from === null || to === null
      ? 'not known here'
      : `${Math.round(((to - from) * 1_000) / tasks)} µs`;
  };
  const [leader, agents, client, server] = (['leader', 'agents', 'client', 'server'] as const).map(each);
  return `processor time of a task: leader ${leader}, the other agents ${agents}, client ${client}, nats-server ${server}`;
}
