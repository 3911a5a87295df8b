// SPDX-License-Identifier: Apache-2.0
// Finds the part of the manual that explains a repository setting. For all other settings, the form links to
// the reference.
import {kindOf} from '../../ui/formats.js';

/**
 * A key with a kind of repository takes precedence. Of related settings, only the first has a link.
 * @type {Record<string, string>}
 */
export const EXPLANATIONS = {
  'accept_files': 'docs/guide/upstreams.md#digest-mismatches',
  'advisories.refuse_unknown_contents': 'docs/guide/vulnerabilities.md#reject-vulnerable-promotions',
  'build_cache': 'docs/guide/build-cache.md',
  'cache.keep_vanished': 'docs/reference/proxies.md#keeping-files-that-the-upstream-removes',
  'cache.metadata.ttl': 'docs/guide/repositories.md#proxies',
  'content-length-max': 'docs/guide/limits.md',
  'cooldown.enabled': 'docs/guide/cooldown.md#configuration',
  'group deny_upstream': 'docs/guide/repositories.md#preventing-dependency-confusion',
  'incomplete_audits': 'docs/guide/vulnerabilities.md#make-an-incomplete-audit-fail',
  'keep_deleted': 'docs/guide/deletions.md#how-long-deletions-are-kept',
  'offline': 'docs/guide/upstreams.md#offline',
  'partial_indexes': 'docs/reference/proxies.md#groups',
  'protect_immutable_tags': 'docs/guide/promotion.md#protect-tags-from-deletion',
  'proxy advisories.refuse_from': 'docs/guide/vulnerabilities.md#blocking-vulnerable-versions',
  'proxy only_upstream': 'docs/guide/repositories.md#limiting-a-proxy-to-certain-names',
  'proxy private': 'docs/guide/repositories.md#private-packages-behind-a-proxy',
  'proxy deny_upstream': 'docs/guide/repositories.md#private-packages-behind-a-proxy',
  'proxy quota': 'docs/guide/repositories.md#limiting-the-cache',
  'proxy retention': 'docs/guide/repositories.md#limiting-the-cache',
  'pulls.refuse_from': 'docs/guide/vulnerabilities.md#rejecting-pulls',
  'quota': 'docs/guide/storage.md#quotas',
  'retention': 'docs/operate/retention.md#rules',
  'storage': 'docs/guide/storage.md#where-files-are-stored',
  'third_party': 'docs/guide/air-gap.md#malware-and-vulnerabilities',
  'trusted_keys': 'docs/guide/promotion.md#accept-only-signed-images',
  'upload_to': 'docs/guide/repositories.md#uploading-to-a-group',
  'write_policy': 'docs/guide/promotion.md#write-policy',
};

/** @type {(setting: string, type: string) => string|undefined} */
export const manualOf = (setting, type) =>
    EXPLANATIONS[`${kindOf(type)} ${setting}`] ?? EXPLANATIONS[setting];
