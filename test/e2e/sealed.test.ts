/** The console of a fleet with an encryption key. */
import { connect } from 'nats';
import { describe, expect, onTestFinished, test } from 'vitest';
import { newKey } from '../../src/sealing/keys.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

describe.skipIf(hasNoBrowser)('a sealed fleet', () => {
  const encryptionKeys = newKey();
  const { open, call, join, fleet } = withVisitor([
    '--agents',
    '1',
    '--set',
    `encryptionKeys=${encryptionKeys}`,
  ]);

  test("shows a task's payload and result, which NATS does not see", async () => {
    const spy = await connect({ servers: fleet().servers });
    onTestFinished(() => spy.close());
    const heard: Uint8Array[] = [];
    await join({
      id: 'shop',
      encryptionKeys,
      capabilities: ['shop'],
      tasks: { greet: ({ payload }) => `Hello, ${String(payload)}` },
    });
    spy.subscribe('>', { callback: (_, { data }) => heard.push(Buffer.from(data)) });
    await spy.flush();
    const task = { task_type: 'greet', payload: 'Ada Lovelace', required_capabilities: ['shop'] };
    const { task_id: id } = await call<{ readonly task_id: string }>('tasks', task);
    const page = await open(`#/tasks/${id}`);
    await page.getByRole('complementary').getByText('Hello, Ada Lovelace').first().waitFor();
    await spy.flush();
    expect([heard.length > 0, Buffer.concat(heard).includes('Lovelace')]).toEqual([true, false]);
  });
});
