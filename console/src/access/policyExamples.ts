// SPDX-License-Identifier: Apache-2.0

// Statements to add to a policy, by name.

export type Examples = Record<string, object[]>;

const ARN = "arn:aws:s3:::";
const READ = ["s3:ListBucket", "s3:GetBucketLocation", "s3:GetObject"];
const WRITE = ["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"];

/** The text of `policy`, which may be empty, with those of `statements` that it lacks. Throws if it is no JSON object. */
export function withStatements(policy: string, statements: object[]): string {
  const document = policy.trim() ? JSON.parse(policy) : { Version: "2012-10-17" };
  if (document?.constructor !== Object) throw new Error("The policy is not a JSON object.");
  const present: unknown[] = [document.Statement ?? []].flat();
  const texts = new Set(present.map((statement) => JSON.stringify(statement)));
  const added = statements.filter((statement) => !texts.has(JSON.stringify(statement)));
  return JSON.stringify({ ...document, Statement: [...present, ...added] }, null, 2);
}

function withObjects(bucket: string): string[] {
  return [ARN + bucket, `${ARN}${bucket}/*`];
}

// biome-ignore lint/suspicious/noTemplateCurlyInString: This is a variable of the policy language.
const OWN_FILES = "${aws:username}/*";

export const userExamples: Examples = {
  "Read one bucket": [{ Effect: "Allow", Action: READ, Resource: withObjects("BUCKET") }],
  "Read and write one bucket": [{ Effect: "Allow", Action: [...READ, ...WRITE], Resource: withObjects("BUCKET") }],
  "Own directory in the bucket “home”": [
    { Sid: "OwnFiles", Effect: "Allow", Action: "s3:*", Resource: `${ARN}home/${OWN_FILES}` },
    {
      Sid: "OwnListing",
      Effect: "Allow",
      Action: "s3:ListBucket",
      Resource: `${ARN}home`,
      Condition: { StringLike: { "s3:prefix": OWN_FILES } },
    },
  ],
};

export function bucketExamples(bucket: string): Examples {
  const user = { Effect: "Allow", Principal: { AWS: "USER" }, Resource: withObjects(bucket) };
  return {
    "A user may read": [{ ...user, Action: READ }],
    "A user may read and write": [{ ...user, Action: [...READ, ...WRITE] }],
  };
}

export function publicStatement(bucket: string, prefix: string): object {
  return { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: `${ARN}${bucket}/${prefix}*` };
}
