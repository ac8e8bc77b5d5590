/** Handles an operator's requests about encryption keys. */
import { accepted } from '../../../domain/base/decision.ts';
import { given } from '../../../domain/base/fields.ts';
import { NO_KEYS } from '../../../domain/base/key-ids.ts';
import { isPresent } from '../../../domain/base/state.ts';
import { decideRewrite, membersWithout } from '../../../domain/encryption/encryption-feature.ts';
import { decideOnce } from '../../../domain/tasks/decide-tasks.ts';
import type { Incoming } from '../../../ports.ts';
import type { EncryptionView, RewriteReply } from '../../../wire/messages/encryption.ts';
import type { RequestOf } from '../../../wire/operations.ts';
import { ownKeyOf } from '../../messaging/sealing.ts';
import type { Leader } from '../leader.ts';
import { nameOf } from '../requests/submission.ts';

const NAMED_MAX = 100;

export function encryptionView({ state, options }: Leader): EncryptionView {
  const { bus, clock, roster, settings, ledgerNow } = options;
  const { storingKey, formerKeys } = state;
  const lists = [...state.members.values()].filter(isPresent).map((member) => roster.keyIdsOf(member) ?? []);
  const ids = new Set([
    storingKey,
    ...(bus.sealing?.keyIds ?? NO_KEYS),
    ...lists.flat(),
    ...formerKeys.keys(),
  ]);
  const to = ownKeyOf(bus);
  const waitsFor = membersWithout(state, to, (member) => roster.keyIdsOf(member)).map(({ id }) => id);
  return {
    storingKey,
    ...(to !== storingKey && {
      change: { to, waitsFor: waitsFor.slice(0, NAMED_MAX), waitsForTotal: waitsFor.length },
    }),
    keys: [...ids].map((id) => {
      const acceptedAt = bus.sealing?.acceptedAt.get(id);
      return {
        id,
        first: lists.filter(([first]) => first === id).length,
        listed: lists.filter((list) => list.includes(id)).length,
        storedUntil: formerKeys.get(id)?.until ?? null,
        receivedAt: acceptedAt === undefined ? null : Math.round(ledgerNow() - (clock.now() - acceptedAt)),
      };
    }),
    members: lists.length,
    valueGraceMs: settings.valueGraceMs,
  };
}

export function rewrite(leader: Leader, body: RequestOf<'rewrite'>, message: Incoming): void {
  const { requestQueue, options, state, values } = leader;
  const name = nameOf(body, message.data, () => options.random.id());
  requestQueue.decide(message, {
    decide: (context) => {
      const asked = { ...context, asked: { ...context.asked, ...given({ reason: body.reason }) } };
      const decide = () =>
        decideRewrite(asked, ownKeyOf(options.bus), values.keeper.facts?.last ?? 0) ?? accepted(null);
      return decideOnce(context, name, { tasks: [], decide, again: () => null });
    },
    view: (): RewriteReply => ({
      sequence: state.rewrite?.sequence ?? 0,
      valuesUpTo: state.rewrite?.valuesUpTo ?? 0,
    }),
  });
}
