/** Shows the attempts that the leader has found to hang, with one finding for each step of a type. */
import type { Hang } from '../../../domain/hangs/hangs-model.ts';
import { hasOpenAttempt } from '../../../domain/hangs/hangs.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { duration } from '../../../lib/duration.ts';
import { foldedName } from '../../../domain/workflows/step-names.ts';
import type { Occurrence, WorkSight } from './finding.ts';

const NAME_MAX = 60;

export function hungWork({ state }: WorkSight): Occurrence[] {
  const open = state.hangs.values().filter((hang) => hasOpenAttempt(state, hang));
  const groups = Map.groupBy(open, ({ taskType, step }) =>
    JSON.stringify([taskType, step && foldedName(step)]),
  );
  return Array.from(groups.values(), (hangs) => {
    const { id, taskType: type, step, since, longestMs } = hangs[0] as Hang;
    const what = step === null ? 'the handler' : `step \`${truncated(step, NAME_MAX)}\``;
    return {
      subject: type,
      text: `${what} seems to hang in ${counted(hangs.length, 'task')} of \`${type}\``,
      detail: `its longest success took ${duration(longestMs)}`,
      remedy: `\`conclave retry ${id} --now\` abandons the attempt; a time limit does so by itself`,
      since,
      ...(hangs.length === 1 ? { id } : { filter: { type, status: 'running', sort: 'entered' } }),
    };
  });
}
