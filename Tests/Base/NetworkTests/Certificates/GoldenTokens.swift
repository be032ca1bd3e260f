/// Tokens of the user `alice` that etcd 3.5.1 made with `--auth-token jwt,sign-method=…,ttl=87600h`, and the keys, which are
/// for these tests alone.
enum GoldenTokens {
    static let keys = [
        "secret": "a shared secret\n",
        "rsa": """
        -----BEGIN RSA PRIVATE KEY-----
        MIIEowIBAAKCAQEAt+PLzNQ4dhFwaRbGDkucX2APd4qz3Du88Ha155sIRM+Fx0dD
        C0Puy+iYRX+oEfI93ULJ4CIyWk+e85wjAw23Mk5/v1so8exjZ8z5YgsGGR2M9OB8
        YlxJt3z0Q67rcn3LzvQy5q32MWUNZGDSG1+GegIRkaUmvAgRgTTJdZHEMvLXZW1U
        hBPdKpnTGAXtwgvLVtIavY8CNv+TjW/o19W+hTH7zb7Ui+M6dXAYJCXOPAbyL/bO
        rtfqzKriMAGSQlXxSRFZLOsXBblkS2dSFD4knLkJ2toroOMDfMiU7zzUKTgjsRUU
        GdfB86wM/LkDah433MKiLm5WiaNv8tlUZpU4ywIDAQABAoIBAFpr2z8tTVQVMCqk
        hZ/q4wns4L4dyGIvR7EQFlM74t1/E5+RNXDZJxdCGHn4Ews8C9p8KGsbNZo904Gj
        UX4DZQUKH3vXFfObkqesXSYuGIIKC1Ev/0mYarEccrnDTcf+/lQVtN/EQ643K9Yj
        W70VBDmDQeNVi43jA8R+Ud+LXSfVdaSeRrQ2AamdrEYzKvgSm1IQbjpwdoFyvXL/
        hcj8IDTSNqrCKAOD3gAxQoY0Z/mXdmk8Aw1KdQQOtu/58QNcy96ne2Nqr6stcgO6
        Jgft6bMIdoriOK+Yph1SnW1xRGsfZxtDSzHzENthqBdzbAAIQkM2jFYdBuw3ewh8
        YVY/39UCgYEA8YloYdctRsyHhC4fY2CI/ChEoREWVSCNOqVJJ+Gi3TJCQsa/QW8M
        Ti6W8RoAcXzzVQDH0Tr2C6i1eIH1PXFnwjTh8e1P1MECBfpml1pUom3InCFT/aT9
        sOjdq03I79/wrxp2dQf3CZNu3TdfMl3b5gCSo30Yu1l0/YkvFZR4Pw8CgYEAwuaz
        YVLip/Vh755EGI6cz5j5AtsmIFQL7w4LaYOOKteiSuE3zeKXSYoAPki7w9YA6Oe3
        PlxgOg5A9eHiRI9s79Q2kYgEAAU1/JNn1jU7SIKcu9n0GLQROTiBBFBuGwqRBOn7
        ITsMsiTuzZ0eRcgZ7hZhAVAd18Z6pNuIBBn8KoUCgYBECq9rEJDipu9uHwgcmK8+
        SaG7tfKSnI7sfG91WqzknynnYdGy/zN6OsmuteJ2Ffr+cS/ZE0EI28fzYLjTTEUs
        gnU8D9wzVQPa50VLUdkRwNeIlCLzCy2kTpVTkqAOYwmMamoAYfQHsI7Eprqcl7BA
        xNyKTc1Pyc2ZNrIa5C5TpQKBgQCPT01k6apJr++0Xp5ZpDt/lk67H+MX8FTaEWyo
        yBf4PphSEOqUk+GELFnjcl3GMQx4NTGTRB9pcOOpKM/Uc9W5P0RknCu8zBgXQVgf
        tQKDXa7bnfaTV4w2k+qh/nYHoixh/Z4voBjEwM1rGPWSgAE5BPGNIpje+U1i/R01
        TtoRdQKBgAGEoMSD+WkVeJbbTgPzU7jLLbXIyFfUl9i0+TJ3GVcDBunNSSiJ9d3E
        tV1BtTshTmu7yj+rQvNe0VhTK46UWcDFRdWZsQORLefeQIbhESrbMfDziNs4Ktgx
        J3195Jw8CcBGRqJ03dQtEsHvrI5/paM67LjIvwej2avUx39Na/oS
        -----END RSA PRIVATE KEY-----

        """,
        "p256": """
        -----BEGIN EC PRIVATE KEY-----
        MHcCAQEEIJqscHSTBreWaUkuavIbue6XtGc5IO+yjExoha9UqZ/xoAoGCCqGSM49
        AwEHoUQDQgAEmawLZf6tLkq4ua2wYgeSly+NY8Qd+eRBDv3F1pSyrTFMqHIofbO2
        lOFKZuLMpfiB6MVxsgA7yh3ST2OsKW2xdw==
        -----END EC PRIVATE KEY-----

        """,
        "p384": """
        -----BEGIN EC PRIVATE KEY-----
        MIGkAgEBBDAkuE33OAXjXNGJlWt8phqmb/bm9TzeDL/TsSzIbYf21bklEamuQpbG
        dimSkja39nSgBwYFK4EEACKhZANiAASJMQA8w8AKR5OJpI+sjcATYKCR8yWhPbiP
        mWOxuc0kloIy+e5sk7hJLdQrv9d4ASQ+7FvwLpZJjlh5bhS6Lg3iwoGbH4xQox73
        tn/CDDs8OAUAMOjrtuVtHhlMQqwmX+c=
        -----END EC PRIVATE KEY-----

        """,
        "p521": """
        -----BEGIN EC PRIVATE KEY-----
        MIHcAgEBBEIBVEOPt4lfgE2BwPJzma2NyZu1Z4L++8pFe3Vkcj3lz+77r3xl5qWs
        WLPRyLoZ8CGCJEb1N43hvB26wa9t5JOCe7mgBwYFK4EEACOhgYkDgYYABACPHumy
        UOedam/vKb/+8XZ2HL5qU9V3ymkrOrtIXubkS+py8sO/k9onX+U+3z/m4saFAWv/
        NN0sYCgYifdO/LUxeQAPMg/z1o9y3gP9IfYTirBUHGFLsPQn7Dlc5vN0re6vVawW
        h4tiThiGp+b3ywFoLJfgIAKVVSyjA06wKLfGIWHRjA==
        -----END EC PRIVATE KEY-----

        """,
        "rsa-public": """
        -----BEGIN PUBLIC KEY-----
        MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAt+PLzNQ4dhFwaRbGDkuc
        X2APd4qz3Du88Ha155sIRM+Fx0dDC0Puy+iYRX+oEfI93ULJ4CIyWk+e85wjAw23
        Mk5/v1so8exjZ8z5YgsGGR2M9OB8YlxJt3z0Q67rcn3LzvQy5q32MWUNZGDSG1+G
        egIRkaUmvAgRgTTJdZHEMvLXZW1UhBPdKpnTGAXtwgvLVtIavY8CNv+TjW/o19W+
        hTH7zb7Ui+M6dXAYJCXOPAbyL/bOrtfqzKriMAGSQlXxSRFZLOsXBblkS2dSFD4k
        nLkJ2toroOMDfMiU7zzUKTgjsRUUGdfB86wM/LkDah433MKiLm5WiaNv8tlUZpU4
        ywIDAQAB
        -----END PUBLIC KEY-----

        """,
        "p256-public": """
        -----BEGIN PUBLIC KEY-----
        MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEmawLZf6tLkq4ua2wYgeSly+NY8Qd
        +eRBDv3F1pSyrTFMqHIofbO2lOFKZuLMpfiB6MVxsgA7yh3ST2OsKW2xdw==
        -----END PUBLIC KEY-----

        """,
    ]

    static let all: [(method: String, key: String, token: String)] = [
        (
            "HS256", "secret",
            """
            eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NDMsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.E1Imm\
            ls_cDuEF5w4Wb2xcZWgWzWObb0UmuhzrSi5UdM
            """
        ),
        (
            "HS384", "secret",
            """
            eyJhbGciOiJIUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NDQsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.GQg0-\
            dY1u9EX4_jAqgUate9eK0sfXzsJWx9_owo7UkHYPslPqkyUpF285Tixa70W
            """
        ),
        (
            "HS512", "secret",
            """
            eyJhbGciOiJIUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NDUsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.CrhGv\
            E6Vy8KsP-BMdem4ksmobtICjWUCC3sCGYXf4V6D8Hkmd-om1vJ092TpgOj4tXtbR11q4Qe_wsk7Sn9qQQ
            """
        ),
        (
            "RS256", "rsa",
            """
            eyJhbGciOiJSUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NDcsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.iVEeN\
            0bBS4M9jSUgK73vVankDM5IZchQgQSv4FSfI6aPoYVp5a8XAlvy67k-mV1d0_443GHZsGTBp9ZmCG5V2BS8wvb3Jo1ifPz_ALoUh9Byjtlrqfh\
            YD-SpTBp0jP8Yypi0u4XLuYTlQ7bP9UuM_R40d-bqwYKyBveTtzIyYQCtWGekzlmzp4MCp5UctHN2aBD04Hmg1awf2OY5a6KOLKw2LqmlY8GhL\
            jK2JgxHoD9CTNZkMCKrq5_O7CCkfzQPHUeJyOM0wKxYYgaS5MtntVM3GJsiMTsJbOJusRrfWoDeGIzfCl-3Io6AKujbuqnZqBL8srsVFjUaHEc\
            iU95scw
            """
        ),
        (
            "RS384", "rsa",
            """
            eyJhbGciOiJSUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NDcsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.GYT8n\
            zP2ocLfc1_sIIk5BTKkCNMu7o4gmC8MtrWDFQ1GyIJ-XS_JZHnsQqJJ3aRLWhAbt5mGZX6FOOcPKicwOjMkdWoLO4sPPii0S3irCXjsCBQxXZt\
            5-7bkeAPscPVDISLQnJzEVFi1wH7K-myHSrYwgVFAyKy24Bps8fmAxmc9favUovt5-rLostxABgwpKweKkjjfiqL7PiP-Ib9mrEdydbyX26SlX\
            6oYlYrW-2ZGTH-8T-qxKBZg-VHyj03Xd1-Atg9_l6hOuBwMFjDPVmZXIV1zENIkt6wFNhbswb_btM_nGvgws63BidycYHV35qLNv2KDfIHcE2e\
            zlWijcA
            """
        ),
        (
            "RS512", "rsa",
            """
            eyJhbGciOiJSUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NDksInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.nJZk1\
            sw5qWahJLNyy_gUrMxRkyWiVqvnLL8b2auktv_ZXIvbHpopUj2D7uzUSIUgR7brGjg6tEipVKzCdWzz3sY8dkluKq8GewDfvBlRHwyOIXwuy3_\
            DfmmCeJ_MRluPieuYizswHOUh3Ht04t82cHyrKNz0GBS0arVmCWH-vYIKbFQrGh2WIqMLwSbRJMfJ_kZWEdPmzixXdKkDqwk_NsQFo_5ENxUaD\
            q1vydsj7vZhwM0Ak8m7A9wQPv6tnF2QGOTbugBxGLniRVNXc6pmZhHxOLf0owgEOiZw92xzZUPNWSpNfenweraazdw0mEgu_i7U-YdsdGNNSfE\
            3ZiAh5w
            """
        ),
        (
            "PS256", "rsa",
            """
            eyJhbGciOiJQUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NTAsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.lBI-Q\
            tH_JR3q5hP7hqnSKl9SS9yfjyMzl7fEYH1aYON4saEl3fpcZJKUGFdcILVRVzFH1bttywvkaXYxVC82TUs_oohsMz76gDStkrDbg43iZc0yNRm\
            AizApkq6zI4YY0iKXFW55PF_drUH1BHLCJJlNiGRROYGEYik8OeTKfXF0u6dSHMA-fwqYvQuJ4pXoVIyhYDhlvYfgZVlHDWOVCUdi78CT-t_kX\
            2w-6LxhX18n0UKaGJbhqjEg2PP59YePwBujadnmNkAYgg4cG0eY9X1nTsN9XkVk1uAyaiOCgURm6AcF6Oztomm8lHZeiLH95JEx7lSYuQjl_MU\
            ZB6ztZA
            """
        ),
        (
            "PS384", "rsa",
            """
            eyJhbGciOiJQUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NTEsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.cSQ7q\
            ppvJr2-5gzlp_He-2dHLSDZFZDeSu4krZxPNx58QTt_fhGr5oPcY7_F0vwNoruLomVXrR6Slga1trYpMIxNSfvMJxxmZD8iSWiRrhXTmIHIQ26\
            y6VkKcgqlZdrZOm5sOIZUrZZDh3mgNVL3jmBjRw2YYiORWcZPze8gcBhWCLGS8jivabbHI0OmQygC9nLks5WR0fwhch-IKf7_U4V-RUOMTaCfM\
            xPcFkXplE3tmossMCAov2yp6I_yMIL4T83oNmZNb2auxBp5kLbJHrnITaAfztM_h3aydMoFlmutrjF6dxl65dsA1yFNB3g3sEMdN5eJjP35BTZ\
            EbxhYVw
            """
        ),
        (
            "PS512", "rsa",
            """
            eyJhbGciOiJQUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NTMsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.GN_Pf\
            yR7c0d4sjq_w_WFKjlmrfnBC8aU-IEdJlMvpevqVbAWjat1XiTyIjfoKepPt9HnNt0RQGtCoJB74413NeAkQuHr5QCjks__M9SbuLBGKQpQ42G\
            zkWPYex2ZOAfDcCvGOqG57ZY1yOBDhAibolMdOX8_epi3PfU2tzpMVcdiM0McpljDK97WY7RvrwW8PLdsW8Ji3jqPn3o-ILHB5UUkNaBuhK-ao\
            6lNe6Z9bmptNU-SWGa_OwRw9nce18tPuTpqAh5vdRGQHEIZ8Vx6xSuXFguUpVCsV9ImUvWmpgJlEvCoRLmYvlzOwJG3pPenq0gCGJBWzWfEr55\
            bQrb84g
            """
        ),
        (
            "ES256", "p256",
            """
            eyJhbGciOiJFUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NTQsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.G8mV0\
            iiDE3Uw3aYavTwD6BE_2fqcKIKXYNa7gzBrg6DCN5uI7yoEb0JrQBDBDcozZH0pCmlUfOkGq4rnabSeLg
            """
        ),
        (
            "ES384", "p384",
            """
            eyJhbGciOiJFUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NTYsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.y2pWO\
            Mb6N3As1ZEYTb7TZs0YEAeETCCNqmTcuiDJMGg-5UfdZpO4urpzqa3DhQnzggR2TJfMGSwq81WkoxsFqT6MDo3DJvfUYKqDOVntqog041g_oLa\
            Ysxq_vX9nOzYm
            """
        ),
        (
            "ES512", "p521",
            """
            eyJhbGciOiJFUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjIxMTMxMzk0NTcsInJldmlzaW9uIjo0LCJ1c2VybmFtZSI6ImFsaWNlIn0.AImd8\
            Wr79cr5ok9RJpJkaszuUz6VChISKTiIt3w_ty2w7WcNb4TUmbr6Xem85wwvgHq5rk3a1YBVje0H8lFFO56iAFvah9e3l4c0lvKvLlH-HE29sZo\
            PwSK_610QmndfSr4a5ehQxxiXLidvy45WwfsrTHKcOqVX08oviPA8N7ahHH4S
            """
        ),
    ]
}
