/** The checksum of an S2 frame: the CRC-32C of its decoded block, rotated and offset. Node has only the CRC-32 of another polynomial. */

const POLYNOMIAL = 0x82f63b78;
const OFFSET = 0xa282ead8;

/** Four tables of 256 entries. The nth has the remainder of each byte that n zero bytes follow, so that one step takes four bytes. */
const tables = Int32Array.from({ length: 4 * 256 }, (_, index) => {
  let remainder = index & 0xff;
  for (let bits = 8 * (1 + (index >> 8)); bits > 0; bits -= 1)
    remainder = (remainder >>> 1) ^ ((remainder & 1) === 0 ? 0 : POLYNOMIAL);
  return remainder;
});

function remainderOf(byte: number, zeros: number): number {
  return tables[zeros * 256 + (byte & 0xff)] ?? 0;
}

export function checksumOf({ buffer, byteOffset, length }: Uint8Array): number {
  const view = new DataView(buffer, byteOffset, length);
  let crc = -1;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    crc ^= view.getInt32(at, true);
    crc =
      remainderOf(crc, 3) ^ remainderOf(crc >> 8, 2) ^ remainderOf(crc >> 16, 1) ^ remainderOf(crc >> 24, 0);
  }
  for (; at < length; at += 1) crc = (crc >>> 8) ^ remainderOf(crc ^ view.getUint8(at), 0);
  return (((~crc >>> 15) | (~crc << 17)) + OFFSET) >>> 0;
}
