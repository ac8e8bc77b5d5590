/** Handles an operator's requests to move or forget the position of a source. They share the subject of `remove`. */
import type { DecisionContext, Verdict } from '../../../domain/base/decision.ts';
import { given } from '../../../domain/base/fields.ts';
import {
  announcedStreamsOf,
  decideRemoveSource,
  decideSeekSource,
} from '../../../domain/sources/decide-sources.ts';
import { decideOnce } from '../../../domain/tasks/decide-tasks.ts';
import type { Incoming } from '../../../ports.ts';
import type { RequestOf } from '../../../wire/operations.ts';
import type { Leader } from '../leader.ts';
import { nameOf } from '../requests/submission.ts';

export function seekSource(leader: Leader, body: RequestOf<'seekSource'>, message: Incoming): void {
  changeSource(leader, body, message, (context) => decideSeekSource(context, body.source, body.to));
}

export function removeSource(leader: Leader, body: RequestOf<'removeSource'>, message: Incoming): void {
  changeSource(leader, body, message, (context) => decideRemoveSource(context, body.source));
}

/** A retry must not be decided again: the source has read on since, and would repeat those messages. */
function changeSource(
  { requestQueue, options, state }: Leader,
  body: RequestOf<'seekSource' | 'removeSource'>,
  message: Incoming,
  decide: (context: DecisionContext) => Verdict<null>,
): void {
  const { source, reason } = body;
  const name = nameOf(body, message.data, () => options.random.id());
  requestQueue.decide(message, {
    addresses: () => {
      const id = state.sources.get(source)?.task;
      return id === undefined ? [] : [{ id }];
    },
    decide: (context) =>
      decideOnce(context, name, {
        tasks: [],
        decide: () => decide({ ...context, asked: { ...context.asked, ...given({ reason }) } }),
        again: () => null,
      }),
    view: () => ({ source, isAnnounced: announcedStreamsOf(state, source).length > 0 }),
  });
}
