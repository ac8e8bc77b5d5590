/** The rules for names, and people's names in subjects and permission files. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { isPersonName, isTypeName } from '../../../src/lib/parse/name.ts';
import { personIn, personToken } from '../../../src/lib/person-token.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';

const people = [
  'ada',
  'alice@example.com',
  'alice.smith',
  'José',
  'Ada Lovelace',
  "O'Brien",
  'a+b@c.de',
  '李雷',
];
const usersScript = `${import.meta.dirname}/../../../infra/nats/permissions/users.sh`;
const users = (...given: string[]) =>
  execFileSync(usersScript, ['red', ...given], { encoding: 'utf8', stdio: 'pipe' });

test('validates task type names', () => {
  const good = [
    'email.send',
    'email/send',
    'emails:welcome',
    'Mail::Job',
    'c++',
    '@acme/job',
    'a'.repeat(63),
  ];
  expect(good.filter((name) => !isTypeName(name))).toEqual([]);
  expect(
    ['', 'a b', 'a,b', 'a=b', 'a.*', 'a.>', 'a|b', '..', 'a\n', 'a'.repeat(64)].filter(isTypeName),
  ).toEqual([]);
});

test("validates people's names", () => {
  expect(people.filter((name) => !isPersonName(name))).toEqual([]);
  const bad = [
    '',
    ' a',
    'a ',
    'a  b',
    'a,b',
    'a:b',
    '*',
    'a>',
    'a%2E',
    'a\n',
    'a\u202e',
    'a\u3164',
    '\ud83d',
  ];
  expect([...bad, 'a'.repeat(128)].filter(isPersonName)).toEqual([]);
});

test('a person has one subject, and the permission file allows exactly that one', () => {
  const subjects = subjectsOf('red');
  const file = users(...people.map((name) => `person:${name}`));
  for (const name of people) {
    const subject = subjects.person(name);
    expect(subject).toMatch(/^conclave\.red\.person\.ballot\.[\w%-]+$/);
    expect(subjects.personOf(subject)).toBe(name);
    expect(subjects.callerOf({ replyTo: `_INBOX_client.red.${personToken(name)}.1`, headers: {} })).toBe(
      name,
    );
    expect(file).toContain(`"${subject}"`);
  }
  expect(file).toContain('user: "alice@example.com"\n  password: $NATS_PASSWORD_ALICE_EXAMPLE_COM\n');
  expect(personToken('Jose\u0301')).toBe('Jos%C3%A9');
  expect(['%61da', 'Jose%CC%81', 'a%2eb', 'a@b', 'a%', 'a%2A'].map(personIn)).toEqual(Array(6).fill(null));
});

test('users.sh refuses names that would change the file or share a password', () => {
  for (const user of ['person:a"b', 'person:a/b', 'person:*', 'agent:a.b'])
    expect(() => users(user)).toThrow('is no name');
  expect(() => users('person:a.b', 'person:a_b')).toThrow('would share the password');
});
