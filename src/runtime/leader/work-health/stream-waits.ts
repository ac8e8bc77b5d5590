/** Adds to the problem of the value stream who waits for it: the tasks, and the agents that take fewer tasks because of them. */
import { counted } from '../../../lib/counted.ts';
import { isPresent, type FleetState } from '../../../domain/base/state.ts';
import { commandText, nameList, naming, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { holdingText, type HoldingOf } from '../../../domain/capacity/holding.ts';

export interface StreamWaits {
  readonly fleet: string;
  /** The name of the value stream. */
  readonly stream: string;
  readonly state: FleetState;
  /** Number of tasks that wait for space in it. */
  readonly waiting: number;
  readonly holdingOf: HoldingOf;
}

export function withStreamWaits(found: WorkFinding | null, waits: StreamWaits): WorkFinding | null {
  const { fleet, stream, waiting, state, holdingOf } = waits;
  if (waiting === 0) return found;
  const finding = found ?? {
    subject: stream,
    count: 1,
    text: `the value stream ${stream} has not taken every large value`,
    remedy: `${commandText(fleet, 'tasks --status scheduled')} lists the tasks, and \`explain\` gives the reason`,
  };
  const text = `${finding.text}; ${counted(waiting, 'task')} cannot continue until it has room`;
  for (const member of state.members.values()) {
    const holding = isPresent(member) ? holdingOf(member) : undefined;
    if (holding === undefined) continue;
    const holder = `agent \`${member.id}\` ${holdingText(holding)}, and takes no more tasks of ${nameList(holding.types)}`;
    return { ...naming(finding, [member.id, ...holding.types]), text: `${text}; ${holder}` };
  }
  return { ...finding, text };
}
