// SPDX-License-Identifier: Apache-2.0
// Guesses the Maven coordinates of a jar, from the pom.properties in it or else from its name.

/** @typedef {{groupId?: string, artifactId?: string, version?: string, classifier?: string}} Coordinates */

// The signatures and sizes of a zip file's records.
const END = {
  signature: 0x06054b50,
  size: 22
};
const ENTRY = {
  signature: 0x02014b50,
  size: 46
};
const LOCAL_HEADER_SIZE = 30;
const COMMENT_MAX = 0xffff;
const DIRECTORY_MAX = 32 << 20;
const PROPERTIES_MAX = 4096;  // bytes, compressed
const CANDIDATES_MAX = 200;

/** @type {(file: Blob, start: number, length: number) => Promise<DataView>} */
const bytesAt = async (file, start, length) =>
    new DataView(await file.slice(start, start + length).arrayBuffer());

/** @param {Blob} file */
async function centralDirectory(file) {
  const length = Math.min(file.size, END.size + COMMENT_MAX);
  const tail = await bytesAt(file, file.size - length, length);
  let at = length - END.size;
  while (tail.getUint32(at, true) !== END.signature) at -= 1;  // throws at the start of the file
  return bytesAt(file, tail.getUint32(at + 16, true), Math.min(tail.getUint32(at + 12, true), DIRECTORY_MAX));
}

/** @type {(file: Blob, entry: DataView) => Promise<string>} */
async function entryText(file, entry) {
  const offset = entry.getUint32(42, true);
  const header = await bytesAt(file, offset, LOCAL_HEADER_SIZE);
  const start = offset + LOCAL_HEADER_SIZE + header.getUint16(26, true) + header.getUint16(28, true);
  const data = file.slice(start, start + Math.min(entry.getUint32(20, true), PROPERTIES_MAX));
  const isStored = entry.getUint16(10, true) === 0;
  return isStored ? data.text() :
                    new Response(data.stream().pipeThrough(new DecompressionStream('deflate-raw'))).text();
}

/** @type {(file: Blob) => Promise<Coordinates[]>} */
async function embeddedCoordinates(file) {
  const directory = await centralDirectory(file);
  const decoder = new TextDecoder();
  const found = [];
  for (let at = 0; at + ENTRY.size <= directory.byteLength && found.length < CANDIDATES_MAX;) {
    const entry = new DataView(directory.buffer, at);
    if (entry.getUint32(0, true) !== ENTRY.signature) break;
    const nameLength = entry.getUint16(28, true);
    const name = decoder.decode(new Uint8Array(directory.buffer, at + ENTRY.size, nameLength));
    if (/^META-INF\/maven\/[^/]+\/[^/]+\/pom\.properties$/.test(name)) {
      const text = await entryText(file, entry);
      const pairs = [...text.matchAll(/^(groupId|artifactId|version)[ \t]*=[ \t]*(\S+)/gm)];
      found.push(Object.fromEntries(pairs.map(([, key, value]) => [key, value])));
    }
    at += ENTRY.size + nameLength + entry.getUint16(30, true) + entry.getUint16(32, true);
  }
  return found;
}

/**
 * A jar that bundles its dependencies has their coordinates too, so its name decides.
 * @type {(file: File) => Promise<Coordinates>}
 */
export async function guessCoordinates(file) {
  const [, stem, classifier] = file.name.match(/^(.*?)(?:-(sources|javadoc|tests))?(?:\.\w+)?$/s) ?? [];
  const [, artifactId = stem, version] = stem.match(/^(.+?)-(\d.*)$/) ?? [];
  const embedded = await embeddedCoordinates(file).catch(() => []);  // it need not be a zip file
  const own = embedded.find((one) => one.artifactId === artifactId) ??
      embedded.find((one) => stem === `${one.artifactId}-${one.version}`);
  return {artifactId, version, classifier, ...(own ?? (embedded.length === 1 && embedded[0]))};
}
