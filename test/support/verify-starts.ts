/** Checks the handler starts of agent processes against the whole ledger. */
import { expect } from 'vitest';
import { verifyLedger, type HistoryReport } from '../../src/index.ts';
import { Executions } from '../chaos/executions.ts';
import type { Start } from './agent-process.ts';

export interface Begun {
  readonly servers: string | readonly string[];
  readonly fleet: string;
  /** Starts that all agents of the fleet have reported. */
  readonly starts: readonly Start[];
}

/**
 * Checks that every handler start was assigned to that agent in that term, that none ran twice in one process, and that each
 * `echo` returned its payload. The ledger must be idle and still have its first entry.
 */
export async function verifyStarts({ servers, fleet, starts }: Begun): Promise<HistoryReport> {
  const executions = new Executions();
  const payloads = new Map<string, unknown>();
  const swapped: string[] = [];
  let next = 1;
  const report = await verifyLedger({
    servers,
    fleet,
    onEntry: (entry, sequence) => {
      expect(sequence).toBe(next++);
      executions.entry(sequence, entry);
      for (const event of entry.events) {
        if (event.type === 'task.submitted' && event.task.type === 'echo')
          payloads.set(event.task.id, event.task.payload);
        if (event.type !== 'task.completed' || !payloads.has(event.id)) continue;
        if (JSON.stringify(event.result) !== JSON.stringify(payloads.get(event.id))) swapped.push(event.id);
      }
    },
  });
  for (const start of starts) executions.started(start);
  expect(executions.checks().filter(({ found }) => found > 0)).toEqual([]);
  expect(swapped).toEqual([]);
  return report;
}
