/** What an explanation says about the sources of a task: the timer that waits for one, and the messages that one has passed or lost. */
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { nextIn } from '../../../domain/messages/routes.ts';
import {
  deliveriesToTask,
  hasRacingTimer,
  passedRecipientIn,
} from '../../../domain/sources/delivered-until.ts';
import { lossText } from '../../../domain/sources/passed-recipients.ts';
import { backlogKeyOf } from '../../../domain/tasks/backlogs.ts';
import { remindersKeyOf } from '../../../domain/tasks/reminders.ts';
import { counted } from '../../../lib/counted.ts';
import { sourceText } from '../../../lib/source-text.ts';
import { readingOf } from '../../heartbeats/progress.ts';
import { sourceView, type Viewer } from './source-views.ts';

/** Whole sentences without their full stops. `now` is a ledger time. */
export function sourceNotesOf(state: FleetState, task: Task, viewer: Viewer, now: number): string[] {
  if (state.sources.size === 0) return [];
  const key = backlogKeyOf(state, { id: task.spec.id });
  const reminderAt = nextIn(state, remindersKeyOf(state, task.spec.id))?.dueAt ?? Infinity;
  const dueAt = Math.min(reminderAt, hasRacingTimer(task) ? (task.dueAt ?? Infinity) : Infinity);
  const behind = dueAt > now ? [] : deliveriesToTask(state, task).filter(({ until }) => until < dueAt);
  const notes: string[] = [];
  for (const source of state.sources.values()) {
    const { name, lost = [] } = source;
    if (behind.some((each) => each.source === name)) {
      const view = sourceView(state, source, viewer);
      notes.push(
        `Its timer waits until the source \`${name}\` has delivered what was published before; that is ${sourceText(view)}`,
      );
      if (view.remedy !== undefined) notes.push(`To continue: ${view.remedy}`);
    }
    const passed = passedRecipientIn(source, key);
    if (passed !== undefined) {
      const reader = state.tasks.peek(source.task);
      const first = (reader && readingOf(reader, viewer.roster)?.first) ?? 0;
      const when =
        passed.isReady === true ? 'is reading them again' : 'reads them again when the task can run';
      notes.push(
        `The source \`${name}\` has passed ${counted(passed.count, 'message')} for it after sequence ${passed.position}, and ${when}`,
      );
      if (first > passed.position + 1)
        notes.push(`The stream has already dropped those before sequence ${first}, so they are lost`);
    }
    for (const each of lost) if (each.key === key) notes.push(`It has lost ${lossText(name, each)}`);
  }
  return notes;
}
