/** docs/guides/other-languages.md: an agent that is written from it is told what is true. */
import { expect, test } from 'vitest';
import { checks } from '../../src/cli/try-agent/run-checks.ts';
import { errorKinds } from '../../src/domain/base/errors.ts';
import { JoinReplySchema, ProblemSchema, ReportReplySchema } from '../../src/wire/messages/answers.ts';
import { validatorFor } from '../../src/wire/validation/validator.ts';
import { BallotSchema } from '../../src/wire/messages/votes.ts';
import { HeartbeatSchema, DirectivesSchema } from '../../src/wire/messages/heartbeats.ts';
import { InboxReplySchema, InboxSchema, ReportSchema } from '../../src/wire/messages/work.ts';
import { WorkflowInputSchema, FetchReplySchema, FetchSchema } from '../../src/wire/messages/workflows.ts';
import { JoinSchema } from '../../src/wire/messages/members.ts';
import type { TSchema } from '../../src/wire/validation/schema.ts';
import { blocksByHeading, tableRows, textOf } from '../support/docs.ts';

const page = textOf('docs/guides/other-languages.md');
const blocks = blocksByHeading(page, 'json');

/** What its examples are, in order. An error of a handler stands in a report. */
const examples: Readonly<Record<string, readonly (TSchema | 'error')[]>> = {
  '1. Join': [JoinSchema, JoinReplySchema],
  '2. Send heartbeats': [HeartbeatSchema, DirectivesSchema],
  '3. Answer your inbox, then work': [InboxSchema, InboxSchema, InboxReplySchema],
  '4. Report': [ReportSchema, ReportReplySchema],
  Vote: [BallotSchema],
  '5. When you are refused': [ProblemSchema],
  '6. Leave': [JoinSchema, JoinSchema],
  'Tasks that wait': [ReportSchema, WorkflowInputSchema, FetchSchema, FetchReplySchema, ReportReplySchema],
  Errors: [ProblemSchema, 'error'],
};

test('every example is a valid message', () => {
  const shown = [...blocks].filter(([, texts]) => texts.length > 0);
  expect(shown.map(([heading, texts]) => [heading, texts.length])).toEqual(
    Object.entries(examples).map(([heading, schemas]) => [heading, schemas.length]),
  );
  for (const [heading, texts] of shown) {
    texts.forEach((text, i) => {
      const schema = examples[heading]?.[i];
      const example = JSON.parse(text) as unknown;
      const failed = { kind: 'failed', id: 'x', attempt: 1, error: example, isFinal: false };
      const message = schema === 'error' ? { incarnation: 'x', reports: [failed] } : example;
      const validator = validatorFor(schema === undefined || schema === 'error' ? ReportSchema : schema);
      expect(validator.check(message), text).toMatchObject({ kind: 'ok' });
    });
  }
});

test('the guide lists the rules that `conclave try-agent` checks', () => {
  const rules = tableRows(page).filter(([id]) => /^K\d+$/.test(id ?? ''));
  expect(rules).toEqual(checks.map(({ id, rule }) => [id, rule]));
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
