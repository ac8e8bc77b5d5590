/** The option `proxy` of the tests, and the headers that such a proxy sends. */
export const proxy = {
  userHeader: 'X-Forwarded-Email',
  groupsHeader: 'X-Forwarded-Groups',
  secret: 'known:only-to-the-proxy-and-the-server',
  groups: { staff: ['vote'], 'Prüfer Süd': ['read'], ops: ['operate'], root: ['read', 'operate', 'admin'] },
};

/** Node sends each character of a header as one byte. */
const asBytes = (text) => Buffer.from(text).toString('latin1');

export function signedIn(name, groups) {
  return {
    'Conclave-Proxy-Secret': proxy.secret,
    [proxy.userHeader]: asBytes(name),
    ...(groups !== undefined && { [proxy.groupsHeader]: asBytes(groups) }),
  };
}

export const bearer = ({ token }) => ({ Authorization: `Bearer ${token}` });
