/** docs/guides/other-languages.md and docs/reference/agent-features.md match the protocol. */
import { expect, test } from 'vitest';
import { errorKinds } from '../../../src/domain/base/errors.ts';
import { ProblemSchema, ReportReplySchema } from '../../../src/wire/messages/answers.ts';
import { validatorFor } from '../../../src/wire/validation/validator.ts';
import { BallotSchema } from '../../../src/wire/messages/votes.ts';
import { HeartbeatSchema } from '../../../src/wire/messages/heartbeats.ts';
import { InboxReplySchema, InboxSchema, ReportSchema } from '../../../src/wire/messages/work.ts';
import { WorkflowInputSchema } from '../../../src/wire/messages/workflows.ts';
import { JoinSchema } from '../../../src/wire/messages/members.ts';
import type { TSchema } from '../../../src/wire/validation/schema.ts';
import { blocksByHeading, tableRows, textOf } from '../../support/docs.ts';

const page = textOf('docs/guides/other-languages.md');
const blocks = blocksByHeading(page + textOf('docs/reference/agent-features.md'), 'json');

/** What its examples are, in order. */
const examples: Readonly<Record<string, readonly TSchema[]>> = {
  '1. Join': [JoinSchema],
  '2. Send heartbeats': [HeartbeatSchema],
  '3. Reply to your inbox, then work': [InboxSchema, InboxReplySchema],
  '4. Report': [ReportSchema, ReportReplySchema],
  Vote: [BallotSchema],
  '5. When you are refused': [ProblemSchema],
  '6. Leave': [JoinSchema],
  'Tasks that wait': [ReportSchema, WorkflowInputSchema],
};

test('every example is a valid message', () => {
  const shown = [...blocks].filter(([, texts]) => texts.length > 0);
  expect(shown.map(([heading, texts]) => [heading, texts.length])).toEqual(
    Object.entries(examples).map(([heading, schemas]) => [heading, schemas.length]),
  );
  for (const [heading, texts] of shown) {
    texts.forEach((text, i) => {
      expect(validatorFor(examples[heading][i]).check(JSON.parse(text)), text).toMatchObject({ kind: 'ok' });
    });
  }
});

test('the guide lists exactly the retryable codes that agents can get', () => {
  const [row = []] = tableRows(page).filter(([codes]) => codes?.includes('HOLDER_SILENT') === true);
  const codes = [...(row[0] ?? '').matchAll(/[A-Z_]{3,}/g)].map(([code]) => code);
  const retryable = Object.entries(errorKinds).filter(([, { isRetryable }]) => isRetryable);
  // Only a client that is not connected says NO_NATS.
  expect(codes.sort()).toEqual(
    retryable
      .map(([code]) => code)
      .filter((code) => code !== 'NO_NATS')
      .sort(),
  );
});
