/** docs/reference/sdk.md has every call and option of the SDK. `vitest run -u` writes its reference anew. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sdkReference, sdkStage } from '../../infra/sdk-reference.ts';
import { laidOut, root, textOf } from '../support/docs.ts';

const path = join(root, 'docs', 'reference', 'sdk.md');
const heading = '\n## Reference\n';

test('the reference is what the docstrings and the examples say', async () => {
  const [guides = ''] = textOf('docs/reference/sdk.md').split(heading);
  const intro = `Each example runs (\`examples/sdk.test.ts\`), and goes on from this:\n\n\`\`\`ts\n${sdkStage()}\n\`\`\``;
  const page = `${guides}${heading}\n${intro}\n\n${sdkReference()}\n`;
  await expect(await laidOut(page)).toMatchFileSnapshot(path);
});
