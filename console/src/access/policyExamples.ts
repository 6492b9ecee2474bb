// SPDX-License-Identifier: Apache-2.0

// Policies to start from, by name.

export type Examples = Record<string, object>;

const ARN = "arn:aws:s3:::";
const READ = ["s3:ListBucket", "s3:GetBucketLocation", "s3:GetObject"];
const WRITE = ["s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"];

function policy(...statements: object[]): object {
  return { Version: "2012-10-17", Statement: statements };
}

function withObjects(bucket: string): string[] {
  return [ARN + bucket, `${ARN}${bucket}/*`];
}

// biome-ignore lint/suspicious/noTemplateCurlyInString: This is a variable of the policy language.
const OWN_FILES = "${aws:username}/*";

export const userExamples: Examples = {
  "Read one bucket": policy({ Effect: "Allow", Action: READ, Resource: withObjects("BUCKET") }),
  "Read and write one bucket": policy({
    Effect: "Allow",
    Action: [...READ, ...WRITE],
    Resource: withObjects("BUCKET"),
  }),
  "Own directory in the bucket “home”": policy(
    { Sid: "OwnFiles", Effect: "Allow", Action: "s3:*", Resource: `${ARN}home/${OWN_FILES}` },
    {
      Sid: "OwnListing",
      Effect: "Allow",
      Action: "s3:ListBucket",
      Resource: `${ARN}home`,
      Condition: { StringLike: { "s3:prefix": OWN_FILES } },
    },
  ),
};

export function bucketExamples(bucket: string): Examples {
  const user = { Effect: "Allow", Principal: { AWS: "USER" }, Resource: withObjects(bucket) };
  return {
    "A user may read": policy({ ...user, Action: READ }),
    "A user may read and write": policy({ ...user, Action: [...READ, ...WRITE] }),
    "Anyone may download from public/": policy({
      Effect: "Allow",
      Principal: "*",
      Action: "s3:GetObject",
      Resource: `${ARN}${bucket}/public/*`,
    }),
  };
}
