/** examples/devices.ts as it is built, fed by the real `nats` command. */
import { execa } from 'execa';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { answerOf, startConclave } from '../support/command.ts';
import { root } from '../support/docs.ts';
import { natsCommandFolder } from '../support/nats-command.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();
const folder = await natsCommandFolder();
if (folder === null) process.stdout.write('SKIPPED: the example of devices needs the nats command\n');

test.skipIf(folder === null)('each device has its machine, through a bad message and a kill', async () => {
  const { url } = server();
  const start = () =>
    startConclave([], { program: join(root, 'dist/examples/devices.js'), env: { NATS_URL: url } });
  const publish = (device, celsius) =>
    execa(join(folder, 'nats'), [
      '--no-context',
      '--server',
      url,
      'pub',
      `devices.${device}`,
      JSON.stringify({ celsius }),
    ]);
  const ask = (...words) => answerOf([...words, '--servers', url, '--fleet', 'devices']);

  const first = start();
  await first.line(/^reading the stream/);
  for (const celsius of [60, 'hot', 95]) await publish('boiler', celsius);
  await first.line(/^boiler is too hot$/);
  first.signal('SIGKILL');
  await first.ended;

  await publish('boiler', 65);
  await publish('pump', 99);
  await start().line(/^pump is too hot$/);
  await expect
    .poll(() => ask('snapshot', '--type', 'device', '--name', 'boiler'))
    .toMatchObject({ value: 'normal', context: { readings: 3 } });
  expect(await ask('snapshot', '--type', 'device', '--name', 'pump')).toMatchObject({
    value: 'overheated',
    context: { readings: 1 },
  });
  expect(await ask('status')).toMatchObject({ sources: [{ position: 5, refused: 1 }] });
});
