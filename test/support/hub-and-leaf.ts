/** A hub and one leaf node from infra/nats/hub-and-leaf, joined by a link that a test can cut or slow down. */
import { rmSync } from 'node:fs';
import { commonEnvironment, login, newFolder, newServer } from './configured-servers.ts';
import { freePort } from './free-port.ts';
import { startTcpProxy, type TcpProxy } from './tcp-proxy.ts';
import { until } from './until.ts';

export interface HubAndLeaf {
  /** Addresses with the login in them. */
  readonly hub: string;
  readonly leaf: string;
  readonly link: TcpProxy;
  /** Resolves when both servers have noticed. */
  cut(): Promise<void>;
  heal(): Promise<void>;
  stop(): Promise<void>;
}

/** `domain`: the leaf node has JetStream of its own, in this domain. */
export async function startHubAndLeaf({ domain }: { readonly domain?: string } = {}): Promise<HubAndLeaf> {
  const folder = newFolder();
  const port = await freePort();
  const link = await startTcpProxy({ port }, { isRaw: true });
  const hub = await newServer('hub', 'hub-and-leaf/hub.conf', {
    ...(await commonEnvironment('hub', folder)),
    NATS_LEAF_LISTEN: `127.0.0.1:${port}`,
    NATS_LEAF_PASSWORD: 'to-the-hub',
  });
  await hub.start();
  const leaf = await newServer(
    'leaf',
    `hub-and-leaf/leaf${domain === undefined ? '' : '-with-jetstream'}.conf`,
    {
      ...(await commonEnvironment('leaf', folder)),
      NATS_HUB_URLS: `["${link.url.replace('//', '//leaf:to-the-hub@')}"]`,
      NATS_DOMAIN: domain ?? '',
    },
  );
  await leaf.start();
  const untilLinked = async (isLinked: boolean): Promise<void> => {
    for (const { monitorUrl } of [hub, leaf]) {
      await until(async () => {
        const { leafs } = (await (await fetch(`${monitorUrl}/leafz`)).json()) as {
          leafs: { subscriptions: number }[] | null;
        };
        return (leafs ?? []).some(({ subscriptions }) => subscriptions > 0) === isLinked;
      });
    }
  };
  await untilLinked(true);
  const withLogin = (url: string): string => url.replace('//', `//${login.user}:${login.pass}@`);
  return {
    hub: withLogin(hub.url),
    leaf: withLogin(leaf.url),
    link,
    cut() {
      link.cut();
      return untilLinked(false);
    },
    heal() {
      link.heal();
      return untilLinked(true);
    },
    async stop() {
      await Promise.all([hub.kill(), leaf.kill(), link.stop()]);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
